// What all pages are made of. Texts reach the document only as text nodes, so no name or record can become markup.

const ROWS_MAX = 500;
const PATIENCE_MS = 40000; // longer than a node works on a request
const UNKNOWN = '–';

// ---- asking the node ----

export async function ask(path, options = {}) {
  let response, answer;
  try {
    response = await fetch(path, { ...options, signal: AbortSignal.timeout(PATIENCE_MS) });
    answer = await response.json();
  } catch {
    const advice = options.method === 'POST' ? 'The record may or may not have been written.' : 'Any other node shows the same cluster.';
    throw new Error(`This node does not answer. ${advice}`);
  }
  if (!response.ok) throw new Error(sentence(answer.error));
  return answer;
}

// ---- numbers and words ----

export const sentence = (text) => text[0].toUpperCase() + text.slice(1) + (/[.?]$/.test(text) ? '' : '.');
export const count = (n) => n?.toLocaleString('en', { maximumFractionDigits: n < 10 ? 1 : 0 });
export const counted = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;
export const perSecond = (text) => text && `${text}/s`;

export function size(bytes) {
  if (bytes == null) return null;
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  return `${count(bytes / 1024 ** power)} ${units[power]}`;
}

export function duration(seconds) {
  if (seconds == null) return null;
  const [length, unit] = [[86400, 'days'], [3600, 'h'], [60, 'min']].find(([length]) => seconds >= 2 * length) ?? [];
  return `${count(seconds)} s${unit ? ` (${count(seconds / length)}\u00a0${unit})` : ''}`;
}

// Null if a value is missing, or the counter has begun again.
export const rate = (before, now, ms) => (before == null || now == null || now < before || !(ms > 0) ? null : ((now - before) * 1000) / ms);

// ---- elements ----

const present = (children) => children.flat(Infinity).filter((child) => child != null && child !== false);

// el('p.soft', 'text', child, [more]). Null and false are left out.
export function el(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = document.createElement(tag);
  element.classList.add(...classes);
  element.append(...present(children));
  return element;
}

export const set = Object.assign;
export const link = (page, name) => set(el('a', name || '(no name)'), { href: `#${page}/${encodeURIComponent(name)}` });
export const badge = (tone, text) => el(`span.badge.${tone}`, text);
export const notice = (tone, ...children) => el(`div.notice.${tone}`, children);
export const tile = (title, value, ...more) => el('div.tile', el('span.soft', title), el('strong', value ?? UNKNOWN), more);
export const field = (title, control) => el('label.field', title, control);
export const fill = (parent, ...children) => parent.replaceChildren(...present(children));

// Like fill(), but keeps the nodes that have not changed, so that a refresh takes away neither the focus nor a selection.
export function patch(parent, ...children) {
  const wanted = present(children);
  wanted.forEach((node, i) => {
    const old = parent.childNodes[i];
    if (!old) parent.append(node);
    else if (old.cloneNode().isEqualNode(node.cloneNode())) patch(old, [...node.childNodes]);
    else old.replaceWith(node);
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

// A column is [title, function from a row to its cell, class].
export function table(columns, rows, whenEmpty) {
  if (rows.length === 0) return el('p.card.soft', whenEmpty);
  const cell = (row, [title, value, kind = 'text']) => {
    const element = el(`td.${kind}`, value(row) ?? UNKNOWN);
    element.dataset.title = title;
    return element;
  };
  const head = el('thead', el('tr', columns.map(([title, , kind = 'text']) => el(`th.${kind}`, title))));
  const body = el('tbody', rows.slice(0, ROWS_MAX).map((row) => el('tr', columns.map((column) => cell(row, column)))));
  return [
    el('div.card.sheet', el('table', head, body)),
    rows.length > ROWS_MAX && el('p.soft', `These are the first ${ROWS_MAX} of ${count(rows.length)}. The JSON has the others.`),
  ];
}
