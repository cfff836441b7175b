// JSON in colours: on one line, or as a tree that folds. However large it is, only what the user has asked for is in the document.
import { count, counted, moment } from './format.js';
import { isContainer, membersOf, tokensOf } from './json_text.js';
import { button, el, set } from './parts.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {import('./json_text.js').Path} Path */
/** @typedef {{path: Path, ms: number, kind: 'instant' | 'local' | 'date'}} Time */
/**
 * `extra` gives what stands behind a plain value. `rows` is how many may still open by themselves.
 * @typedef {{times: Time[], extra: (path: Path) => Child, rows: number}} Tree
 */

const OPEN_ROWS = 40;
const OPEN_DEPTH = 5;
const PAGE_ROWS = 100;
const PAGE_CHARACTERS = 2000;
const FOLDED_CHARACTERS = 120;

/** Undoes escapes that only hide a letter. @type {(token: string) => string} */
const readable = (token) => (token[0] === '"' && token.includes('\\') ? JSON.stringify(JSON.parse(token)) : token);
/** @type {(token: string) => string} */
const toneOf = (token) => (token[0] === '"' ? 'string' : /^[-\d]/.test(token) ? 'numeral' : 'word');

/** The beginning of a text, and a button for more. @type {(text: string, characters?: number) => Child} */
export function longText(text, characters = PAGE_CHARACTERS) {
  if (text.length <= characters) return text;
  const end = characters - Number(/[\ud800-\udbff]/.test(text[characters - 1]));
  const next = () => longText(text.slice(end), Math.min(characters * 4, 100 * PAGE_CHARACTERS));
  return [text.slice(0, end), moreButton(`… ${count(text.length - end)} more characters`, () => el('span', next()))];
}

/** What it stands for takes its place and its focus. @type {(title: string, make: () => HTMLElement) => HTMLElement} */
function moreButton(title, make) {
  const more = button(title, show, 'text.more');
  function show() {
    const shown = set(make(), { tabIndex: -1 });
    more.replaceWith(shown);
    shown.focus({ preventScroll: true });
  }
  return more;
}

/** @type {(text: string, characters: number) => Child} */
export function jsonLine(text, characters) {
  /** @type {Child[]} */
  const pieces = [];
  for (const [token] of tokensOf(text)) {
    const last = pieces.at(-1);
    if (characters <= 0) return [pieces, '…'];
    if (token === ':' && last instanceof HTMLElement) last.className = 'soft';
    const shown = token === ':' || token === ',' ? `${token} ` : readable(token);
    const cut = shown.length > characters ? `${shown.slice(0, characters)}…` : shown;
    pieces.push(el(/^[{}[\],:]/.test(token) ? 'span.soft' : `span.${toneOf(token)}`, cut));
    if (cut !== shown) break;
    characters -= shown.length;
  }
  return pieces;
}

/** The date that the value at this path stands for, if any. @type {(times: Time[], path: Path) => string | null} */
export function dateAt(times, path) {
  const time = times.find((each) => each.path.length === path.length && each.path.every((step, i) => step === path[i]));
  if (!time || Number.isNaN(new Date(time.ms).getTime())) return null;
  const [day, clock] = new Date(time.ms).toISOString().split(/[TZ]/);
  if (time.kind === 'date') return day;
  return time.kind === 'local' ? `${day} ${clock.replace('.000', '')}, without a zone` : (moment(time.ms, true) ?? `${day} ${clock}Z`);
}

/** @type {(tree: Tree, members: import('./json_text.js').Member[], path: Path) => Child} */
function rowsOf(tree, members, path) {
  const [shown, rest] = [members.slice(0, PAGE_ROWS), members.slice(PAGE_ROWS)];
  tree.rows -= shown.length;
  const next = () => el('div', rowsOf(set(tree, { rows: 0 }), rest, path));
  return [
    shown.map(({ step, text }) => node(tree, text, [...path, step])),
    rest.length > 0 && moreButton(`… ${count(rest.length)} more`, next),
  ];
}

/** @type {(tree: Tree, text: string, path: Path) => HTMLElement} */
function node(tree, text, path) {
  const step = path.at(-1);
  const label = step !== undefined && el('span.soft', longText(JSON.stringify(step), FOLDED_CHARACTERS), ': ');
  const members = [...membersOf(text)];
  if (members.length === 0) {
    const date = dateAt(tree.times, path);
    const value = isContainer(text) ? el('span.soft', text.replace(/\s/g, '')) : el(`span.${toneOf(text)}`, longText(readable(text)));
    return el('div.leaf', label, value, date && [' ', el('span.date', date)], tree.extra(path));
  }
  const size = el('small.soft', counted(members.length, text[0] === '{' ? 'field' : 'item'));
  const branch = el('details', el('summary', label, size, ' ', el('span.folded', jsonLine(text, FOLDED_CHARACTERS))));
  const unfold = () => branch.children.length === 1 && branch.append(el('div', rowsOf(tree, members, path)));
  if (members.length <= tree.rows && path.length <= OPEN_DEPTH) {
    set(branch, { open: true });
    unfold();
  }
  branch.ontoggle = () => {
    tree.rows = OPEN_ROWS;
    unfold();
  };
  return branch;
}

/** The arrow keys fold a branch, and go from one to the next. @type {(event: KeyboardEvent) => void} */
function onTreeKey(event) {
  const { key, target, currentTarget } = event;
  if (!(target instanceof HTMLElement && currentTarget instanceof HTMLElement) || !key.startsWith('Arrow') || event.altKey) return;
  const stops = [...currentTarget.querySelectorAll('summary, .more')].filter((each) => !each.closest('details:not([open]) > div'));
  const next = stops[stops.indexOf(target) + (key === 'ArrowUp' ? -1 : 1)];
  if (key === 'ArrowUp' || key === 'ArrowDown') /** @type {HTMLElement | undefined} */ (next)?.focus();
  else if (target.tagName === 'SUMMARY') target.parentElement?.toggleAttribute('open', key === 'ArrowRight');
  event.preventDefault();
}

/** @type {(text: string, times: Time[], extra: Tree['extra']) => HTMLElement} */
export function jsonTree(text, times, extra) {
  const [tree, members] = [{ times, extra, rows: OPEN_ROWS }, [...membersOf(text)]];
  return set(el('div.tree', members.length > 0 ? rowsOf(tree, members, []) : node(tree, text, [])), { onkeydown: onTreeKey });
}
