// What only a browser can do: the theme before the first paint, keys, the clipboard, and coming back after a restart.
(() => {
  const stored = () => localStorage.getItem('theme');
  const isDark = () => (stored() ?? (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light')) === 'dark';
  const show = () => { document.documentElement.dataset.theme = isDark() ? 'dark' : 'light'; };
  show();

  window.millrace = {
    isDark,
    setDark(dark) {
      localStorage.setItem('theme', dark ? 'dark' : 'light');
      show();
    },
    copy(text) {
      if (navigator.clipboard)
        return navigator.clipboard.writeText(text);
      // A page that came by a name over plain HTTP has no such thing.
      const field = document.createElement('textarea');
      field.value = text;
      (document.querySelector('.mud-dialog') ?? document.body).append(field);
      field.select();
      document.execCommand('copy');
      field.remove();
    },
  };

  // A page's heading has the focus as it appears. Given by the server it would come late, in the middle of a word.
  let heading;
  new MutationObserver(() => {
    const shown = document.querySelector('h1');
    if (shown !== heading)
      (heading = shown)?.focus();
  }).observe(document, { childList: true, subtree: true });

  // An element says by data-key which key, or which two after another, is for it. Rows are walked with the arrows.
  let before = '';
  const find = key => [...document.querySelectorAll('[data-key]')].find(element => element.dataset.key === key);
  document.addEventListener('keydown', event => {
    const target = event.target;
    if (event.ctrlKey || event.metaKey || event.altKey)
      return;
    if (target.closest('input, textarea, select, [contenteditable]')) {
      if (event.key === 'Escape' && !target.closest('.mud-dialog'))
        target.blur();
      return;
    }
    const row = target.closest('tr[tabindex]');
    if (row && event.key === 'Enter' && target === row) {
      row.click();
      return;
    }
    if (event.key === 'ArrowDown' || event.key === 'ArrowUp' || event.key === 'j' || event.key === 'k') {
      const rows = [...document.querySelectorAll('tr[tabindex]')];
      const next = rows[rows.indexOf(row) + (event.key === 'ArrowDown' || event.key === 'j' ? 1 : -1)];
      if (next && !document.querySelector('.mud-dialog')) {
        next.focus();
        if (row?.getAttribute('aria-selected') === 'true')
          next.click();
        event.preventDefault();
      }
      return;
    }
    const element = find(`${before} ${event.key}`) ?? find(event.key);
    before = event.key;
    if (!element || document.querySelector('.mud-dialog'))
      return;
    event.preventDefault();
    const field = element.matches('input') ? element : element.querySelector('input');
    if (field) {
      field.focus();
      field.select();
    } else
      element.click();
  });

  // A server that has started anew does not know this page any more: load it again as soon as it answers.
  const again = async () => {
    try {
      if ((await fetch('/readyz')).ok)
        location.reload();
    } catch {
      // Not yet.
    }
  };
  document.addEventListener('DOMContentLoaded', () => {
    document.getElementById('components-reconnect-modal').addEventListener(
      'components-reconnect-state-changed', event => {
        if (event.detail.state === 'failed' || event.detail.state === 'rejected') {
          again();
          setInterval(again, 1000);
        }
      });
  });
})();
