// Browser-side behaviour: the theme before the first paint, keyboard shortcuts, the clipboard, the end of a session,
// and reloading after a server restart.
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
      // navigator.clipboard is missing on pages served over plain HTTP, except from localhost.
      const field = document.createElement('textarea');
      field.value = text;
      (document.querySelector('.mud-dialog') ?? document.body).append(field);
      field.select();
      document.execCommand('copy');
      field.remove();
    },
  };

  document.addEventListener('keydown', event => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey))
      document.getElementById(event.shiftKey ? 'sql-follow' : 'sql-run')?.click();
  });

  // A password in a database's URL moves to the masked field as soon as the URL reaches its host. A password may
  // contain an @, so one that is typed waits for the / after the host, or until the field is left.
  const movePassword = ({ target: field, type }) => {
    const [, start, password, end] = field.dataset?.password
      && field.value.match(/^(\s*[\w+]+:\/\/[^:/?]*):([^/?]*)(@[^@/?]*(?:[/?].*)?)$/) || [];
    if (!start || (type === 'input' && !end.includes('/')))
      return;
    const masked = document.getElementById(field.dataset.password);
    try {
      masked.value = decodeURIComponent(password);
    } catch {
      masked.value = password; // Its % is no escape.
    }
    field.value = start + end;
    for (const changed of [masked, field])
      changed.dispatchEvent(new Event('change', { bubbles: true }));
  };
  for (const type of ['input', 'change'])
    document.addEventListener(type, movePassword, { capture: true });

  // Focus a page's heading when it appears. Focus set by the server would arrive late and interrupt typing.
  let heading;
  new MutationObserver(() => {
    const shown = document.querySelector('h1');
    if (shown !== heading)
      (heading = shown)?.focus();
  }).observe(document, { childList: true, subtree: true });

  // An element's data-key attribute names its shortcut: one key, or a sequence of two. Arrow keys move between rows.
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

  // Only input keeps a session open. When it ends, the server closes the circuit and the page leaves for the login.
  const session = async method => {
    try {
      if (document.body.hasAttribute('data-session') && (await fetch('session', { method })).status === 401)
        location.replace(`/ui/login?ended&next=${encodeURIComponent(location.pathname + location.search)}`);
    } catch {
      // The server is not reachable.
    }
  };
  setInterval(() => session('GET'), 5000); // for a page without a circuit
  let touched = -Infinity;
  for (const input of ['keydown', 'pointerdown', 'wheel'])
    document.addEventListener(input, event => {
      if (performance.now() - touched < 1000 || event.target.closest?.('form.user'))
        return;
      touched = performance.now();
      session('POST');
    }, { capture: true, passive: true });

  // A restarted server has lost this page's circuit, so reload the page as soon as the server is ready.
  const again = async () => {
    try {
      if ((await fetch('/readyz')).ok)
        location.reload();
    } catch {
      // The server is not reachable yet.
    }
  };
  document.addEventListener('DOMContentLoaded', () => {
    document.getElementById('components-reconnect-modal')?.addEventListener(
      'components-reconnect-state-changed', event => {
        session('GET');
        if (event.detail.state === 'failed' || event.detail.state === 'rejected') {
          again();
          setInterval(again, 1000);
        }
      });
  });
})();
