// The SQL page's editor. Monaco is loaded when the page first opens. The browser owns the text, so no key is lost on a
// slow connection, and the text is still there after a visit to another page.
const Language = 'millrace-sql';
const Identifier = '(?:"(?:[^"]|"")+"|[\\p{L}_][\\p{L}\\d_$]*)';

let loaded, editor, model;
let words = { keywords: [], functions: [] };
let relations = [];

/** Where the statements of the last run begin in the text. */
let runStart = 0;

export async function open(element, example, known) {
  words = known;
  await (loaded ??= load());
  if (!element.isConnected)
    return;
  editor?.dispose();
  editor = monaco.editor.create(element, {
    model, placeholder: example, ariaLabel: 'Statements', automaticLayout: true, editContext: false, tabFocusMode: true,
    fontFamily: '"JetBrains Mono", ui-monospace, monospace', fontSize: 13, lineHeight: 20, padding: { top: 8, bottom: 8 },
    minimap: { enabled: false }, stickyScroll: { enabled: false }, folding: false, links: false, contextmenu: false,
    lineNumbersMinChars: 3, renderLineHighlight: 'none', overviewRulerLanes: 0, scrollBeyondLastLine: false,
    scrollbar: { alwaysConsumeMouseWheel: false, useShadows: false }, wordWrap: 'on', fixedOverflowWidgets: true,
    wordBasedSuggestions: 'off', acceptSuggestionOnEnter: 'smart', occurrencesHighlight: 'off',
  });
  const { KeyMod, KeyCode } = monaco;
  editor.addCommand(KeyMod.CtrlCmd | KeyCode.Enter, () => document.getElementById('sql-run').click());
  editor.addCommand(KeyMod.CtrlCmd | KeyMod.Shift | KeyCode.Enter, () => document.getElementById('sql-follow').click());
}

export function setRelations(known) {
  relations = known;
}

/** Returns the selection, or else all the text. */
export function statements() {
  if (!editor)
    return '';
  const selection = editor.getSelection();
  const selected = model.getValueInRange(selection);
  runStart = selected ? model.getOffsetAt(selection.getStartPosition()) : 0;
  clearError();
  return selected || model.getValue();
}

/** Underlines the word at an offset in the statements of the last run, and puts the caret there. */
export function showError(offset, message) {
  const at = model.getPositionAt(runStart + offset);
  monaco.editor.setModelMarkers(model, Language, [{
    message, severity: monaco.MarkerSeverity.Error, startLineNumber: at.lineNumber, endLineNumber: at.lineNumber,
    startColumn: at.column, endColumn: model.getWordAtPosition(at)?.endColumn ?? at.column + 1,
  }]);
  editor.setPosition(at);
  editor.revealPosition(at);
  editor.focus();
}

/** Adds a statement on a line of its own, and selects it. */
export function append(statement) {
  const end = () => model.getFullModelRange().getEndPosition();
  const insert = text => editor.executeEdits('', [{ range: monaco.Range.fromPositions(end()), text }]);
  if (end().column > 1)
    insert('\n');
  const start = end();
  insert(statement);
  editor.setSelection(monaco.Range.fromPositions(start, end()));
  editor.revealPosition(start);
  editor.focus();
}

async function load() {
  await new Promise((onload, onerror) => document.head.append(
    Object.assign(document.createElement('script'), { src: 'assets/vs/loader.js', onload, onerror })));
  require.config({ paths: { vs: new URL('assets/vs', document.baseURI).href } });
  await new Promise((resolve, reject) => require(['vs/editor/editor.main'], resolve, reject));

  // Monaco's own way to start its worker is a blob, which the content security policy forbids.
  self.MonacoEnvironment = { getWorker: () => new Worker('assets/vs/worker.js') };
  const { conf, language } = await monaco.languages.getLanguages().find(it => it.id === 'pgsql').loader();
  monaco.languages.register({ id: Language });
  monaco.languages.setLanguageConfiguration(Language, conf);
  monaco.languages.setMonarchTokensProvider(Language, {
    ...language, keywords: [...language.keywords, ...language.operators, ...words.keywords], operators: [],
    builtinFunctions: words.functions,
    tokenizer: {
      ...language.tokenizer,
      // Many functions have names that columns have too.
      root: [[/\w+(?![\w(])/, { cases: { '@keywords': 'keyword', '\\d.*': 'number', '@default': 'identifier' } }],
        ...language.tokenizer.root],
    },
  });
  monaco.languages.registerCompletionItemProvider(Language, { triggerCharacters: ['.'], provideCompletionItems });
  model = monaco.editor.createModel('', Language);
  model.onDidChangeContent(clearError);
  applyTheme();
  new MutationObserver(applyTheme).observe(document.documentElement, { attributeFilter: ['data-theme'] });
  await document.fonts.load('13px "JetBrains Mono"'); // Monaco measures the characters once.
}

function clearError() {
  monaco.editor.setModelMarkers(model, Language, []);
}

function applyTheme() {
  const style = getComputedStyle(document.documentElement);
  const color = name => style.getPropertyValue(`--${name}`).trim().replace(/^#(.)(.)(.)$/, '#$1$1$2$2$3$3');
  const tokens = { '': 'text', keyword: 'accent', string: 'good', number: 'warn', predefined: 'violet', comment: 'dim' };
  const parts = {
    'editor.background': 'surface', 'editor.foreground': 'text', 'editorLineNumber.foreground': 'dim',
    'editorWidget.background': 'surface', 'editorWidget.border': 'line', 'editor.placeholder.foreground': 'dim',
    'editorSuggestWidget.selectedBackground': 'accent-soft', 'editorSuggestWidget.selectedForeground': 'text',
    'editorSuggestWidget.selectedIconForeground': 'text', 'editorSuggestWidget.focusHighlightForeground': 'accent',
  };
  monaco.editor.defineTheme(Language, {
    base: document.documentElement.dataset.theme === 'dark' ? 'vs-dark' : 'vs',
    inherit: false,
    rules: Object.entries(tokens).map(([token, name]) => ({ token, foreground: color(name) })),
    colors: Object.fromEntries(Object.entries(parts).map(([part, name]) => [part, color(name)])),
  });
  monaco.editor.setTheme(Language);
}

/** After "name." the columns of that relation or alias; after FROM or JOIN the relations; otherwise everything. */
function provideCompletionItems(_, position) {
  const kinds = monaco.languages.CompletionItemKind;
  const word = model.getWordUntilPosition(position);
  const range = new monaco.Range(position.lineNumber, word.startColumn, position.lineNumber, word.endColumn);
  const [text, offset] = [model.getValue(), model.getOffsetAt(range.getStartPosition())];
  const before = text.slice(0, offset).split(';').at(-1);
  const named = namesIn(before + text.slice(offset).split(';')[0]);
  const item = (rank, kind, label, insertText, description) =>
    ({ label: { label, description }, kind, insertText, range, sortText: rank + label });
  const columnsOf = relation => relation.columns.map(it => item(0, kinds.Field, it.name, it.sql, it.detail));
  const ofRelations = relations.map(it => item(1, kinds.Struct, it.name, it.sql, it.detail));

  if (before.endsWith('.')) {
    const qualifier = before.match(new RegExp(`(${Identifier})\\.$`, 'u'));
    const relation = qualifier && named.get(nameOf(qualifier[1]));
    return { suggestions: relation ? columnsOf(relation) : [] };
  }
  if (/\b(from|join|into)\s+$/i.test(before))
    return { suggestions: ofRelations };
  const isLowerCase = /^[a-z]/.test(word.word);
  return {
    suggestions: [
      ...[...new Set(named.values())].flatMap(columnsOf), ...ofRelations,
      ...words.keywords.map(it => isLowerCase ? it.toLowerCase() : it).map(it => item(2, kinds.Keyword, it, it)),
      ...words.functions.map(it => item(3, kinds.Function, it, it, 'function')),
    ],
  };
}

/** Returns the relations that a statement mentions, by their names and their aliases. */
function namesIn(statement) {
  const named = new Map();
  const mentions = new RegExp(`(${Identifier})(?=(?:\\s+(?:as\\s+)?(${Identifier}))?)`, 'giu');
  for (const [, name, alias] of statement.matchAll(mentions)) {
    const relation = relations.find(it => it.name === nameOf(name));
    if (relation)
      named.set(relation.name, relation).set(nameOf(alias ?? name), relation);
  }
  return named;
}

function nameOf(identifier) {
  return identifier.startsWith('"') ? identifier.slice(1, -1).replaceAll('""', '"') : identifier.toLowerCase();
}
