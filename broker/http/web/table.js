// Tables whose filter, order and page are in the address. Only one page of rows is in the document, however long the list is.
import { changeAddress, currentAddress } from './address.js';
import { count } from './format.js';
import { field, input } from './forms.js';
import { redraw } from './live.js';
import { button, el, notice, set, UNKNOWN } from './parts.js';

/** @typedef {import('./parts.js').Child} Child */
/**
 * Title, cell, class, and what to sort by. The class is text, number, wide, name or actions.
 * @typedef {[string, (row: any) => Child, string?, ((row: any) => string | number | null)?]} Column
 */
/**
 * `id` tells the tables of one page apart. `textOf` is what the filter searches. The first marked row chooses the page.
 * @typedef {{empty?: Child, id?: string, textOf?: (row: any) => string, isMarked?: (row: any) => boolean}} TableOptions
 */

const PAGE_ROWS = 50;
const collator = new Intl.Collator('en', { numeric: true });

/** @type {(changes: import('./address.js').Values) => void} */
function changeView(changes) {
  changeAddress(changes);
  redraw();
}

/** The input for the tables that have `textOf`. @type {(title: string) => HTMLElement} */
export function filterField(title) {
  const control = input('filter', { type: 'search', value: currentAddress().values.filter ?? '' });
  control.oninput = () => changeView({ filter: control.value, page: null });
  return field(title, control);
}

/** @type {(answer: {complete?: boolean}) => HTMLElement} */
export const gaps = ({ complete }) =>
  el('div', complete === false && notice('warning', 'This is incomplete: a node does not answer, or there is too much for one request.'));

/** Unknown values come last in both directions. @type {(columns: Column[], rows: any[], order: string) => any[]} */
function sorted(columns, rows, order) {
  const sign = order.startsWith('-') ? -1 : 1;
  const keyOf = columns.find(([title]) => title === order.replace(/^-/, ''))?.[3];
  if (!keyOf) return rows;
  return [...rows].sort((left, right) => {
    const [a, b] = [keyOf(left) ?? null, keyOf(right) ?? null];
    if (a === null || b === null) return Number(a === null) - Number(b === null);
    return sign * (typeof a === 'number' && typeof b === 'number' ? a - b : collator.compare(String(a), String(b)));
  });
}

/** @type {(column: Column, order: string, id: string) => HTMLElement} */
function headCell([title, , kind = 'text', keyOf], order, id) {
  if (!keyOf) return el(`th.${kind}`, title);
  const [first, second] = kind === 'number' ? [`-${title}`, title] : [title, `-${title}`];
  const arrow = { [title]: ' ↑', [`-${title}`]: ' ↓' }[order] ?? '';
  const onclick = () => changeView({ [`${id}sort`]: order === first ? second : first, [`${id}page`]: null });
  return el(`th.${kind}.sortable`, button(title + arrow, onclick, 'text'));
}

/** @type {(columns: Column[], row: any, isMarked?: boolean) => HTMLElement} */
function bodyRow(columns, row, isMarked) {
  const cells = columns.map(([title, value, kind = 'text']) => {
    const cell = el(`td.${kind}`, value(row) ?? UNKNOWN);
    cell.dataset.title = title;
    return cell;
  });
  return el(isMarked ? 'tr.marked' : 'tr', cells);
}

/** @type {(page: number, total: number, id: string) => HTMLElement} */
function pager(page, total, id) {
  const pages = Math.ceil(total / PAGE_ROWS);
  /** @type {(title: string, to: number) => HTMLElement} */
  const turn = (title, to) => button(title, () => changeView({ [`${id}page`]: Math.min(Math.max(to, 1), pages) }));
  const range = `${count((page - 1) * PAGE_ROWS + 1)} to ${count(Math.min(page * PAGE_ROWS, total))} of ${count(total)}`;
  return el('div.pager', set(el('span.soft', range), { role: 'status' }), turn('Previous', page - 1), turn('Next', page + 1));
}

/** @type {(columns: Column[], all: any[], options?: TableOptions) => Child} */
export function table(columns, all, { empty, id = '', textOf, isMarked } = {}) {
  const { values } = currentAddress();
  const [filter, order] = [(values.filter ?? '').trim().toLowerCase(), values[`${id}sort`] ?? ''];
  const rows = sorted(columns, textOf && filter ? all.filter((row) => textOf(row).toLowerCase().includes(filter)) : all, order);
  if (rows.length === 0) return el('p.card.soft', all.length > 0 ? 'Nothing matches the filter.' : empty);
  const wanted = Number.parseInt(values[`${id}page`]) || Math.floor((isMarked ? rows.findIndex(isMarked) : 0) / PAGE_ROWS) + 1;
  const page = Math.min(Math.max(wanted, 1), Math.ceil(rows.length / PAGE_ROWS));
  const head = el(
    'thead',
    el(
      'tr',
      columns.map((column) => headCell(column, order, id)),
    ),
  );
  const body = el(
    'tbody',
    rows.slice((page - 1) * PAGE_ROWS, page * PAGE_ROWS).map((row) => bodyRow(columns, row, isMarked?.(row))),
  );
  return [el('div.card.sheet', el('table', head, body)), rows.length > PAGE_ROWS && pager(page, rows.length, id)];
}
