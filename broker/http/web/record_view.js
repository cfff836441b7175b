// One record: a line of the list, which opens to show all of it.
import { hrefOf } from './address.js';
import { messageOf } from './api.js';
import { indentJson, moment, sentence, size } from './format.js';
import { toast } from './forms.js';
import { pathText, valuesAt } from './json_text.js';
import { dateAt, jsonLine, jsonTree, longText } from './json_tree.js';
import { anchor, badge, button, el, fill, notice, set } from './parts.js';
import { copyRecord, copyText } from './record_export.js';
import { bytesOf, markOf, shownOf, SIDES } from './record_parts.js';
import { actionButton } from './rights.js';
import { openEditDialog, openResendDialog } from './send.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {import('./json_text.js').Path} Path */
/** @typedef {import('./record_parts.js').Bytes} Bytes */
/** @typedef {import('./record_parts.js').Shown} Shown */
/** @typedef {import('./record_parts.js').Side} Side */
/**
 * How the records of a list are shown. `decoders` has the parameters of the requests.
 * @typedef {{topic: string, decoders: Record<string, string>, columns: Path[], addColumn: (path: Path) => void}} View
 */

const PREVIEW_CHARACTERS = 240;
const CELL_CHARACTERS = 80;
const CELL_VALUES = 30; // more than a cell has room for
const COLUMN_CHARACTERS = 29; // the most; as many as an exact time has
/** @type {Record<string, [string, string]>} */
const TRANSACTION_STATES = {
  committed: ['good', 'committed'],
  aborted: ['critical', 'aborted'],
  pending: ['warning', 'in or after an open transaction'],
};

/** @type {(view: View, side: Side) => string} */
const decoderOf = ({ decoders }, side) => decoders[`${side}_decoder`] ?? 'schema';
/** @type {(view: View, record: any, side: Side) => Shown} */
const partOf = (view, record, side) => shownOf(record[side], record[`decoded_${side}`], decoderOf(view, side));

/** @type {(view: View, record: any, side: Side, names?: boolean) => Child} */
function markBadge(view, record, side, names) {
  const mark = markOf(record[`decoded_${side}`], decoderOf(view, side));
  return mark && [badge(mark[0], names && side === 'key' ? `key ${mark[1]}` : mark[1]), ' '];
}

// ---- the line ----

/** @type {(shown: Shown, characters: number) => Child} */
function preview({ kind, text }, characters) {
  if (kind === 'null' || kind === 'empty') return el('em.soft', kind);
  if (kind === 'json') return jsonLine(text(), characters);
  const start = text(characters + 1);
  return el(kind === 'hex' ? 'span.numeral' : 'span', start.slice(0, characters), start.length > characters && '…');
}

/** Has an element for each value, since a filter looks at all. @type {(view: View, record: any, column: Path) => Child[]} */
function columnValues(view, record, [root, ...path]) {
  if (root === 'header') {
    /** @type {{key: Bytes, value: Bytes}[]} */
    const headers = record.headers.filter((/** @type {{key: Bytes}} */ each) => path.length === 0 || each.key === path.join('.'));
    return headers.slice(0, CELL_VALUES).map(({ value }) => preview(shownOf(value), CELL_CHARACTERS));
  }
  const [part, { times = [], message } = {}] = [partOf(view, record, /** @type {Side} */ (root)), record[`decoded_${root}`]];
  if (part.kind !== 'json') return path.length === 0 ? [preview(part, CELL_CHARACTERS)] : [];
  const values = valuesAt(part.text(), path, Boolean(message)).slice(0, CELL_VALUES);
  return values.map((value) => dateAt(times, value.path) ?? jsonLine(value.text, CELL_CHARACTERS));
}

/** @type {(view: View, record: any, column: Path) => Child} */
function columnCell(view, record, column) {
  const values = columnValues(view, record, column);
  return values.length > 0 ? values.map((value, i) => [i > 0 && ', ', value]) : '–';
}

/** @type {(view: View, record: any) => Child} */
function lineCells(view, record) {
  const state = record.transaction && [badge(...TRANSACTION_STATES[record.transaction]), ' '];
  const place = [
    el('span.time.soft', moment(record.timestamp) ?? 'no time'),
    el('span.place.soft', el('span.narrow', 'partition '), record.partition),
    el('span.place.soft', el('span.narrow', 'offset '), record.offset),
  ];
  if (record.marker) return [place, el('span.marker', state, el('em.soft', 'Marker: the end of a transaction. Consumers skip it.'))];
  /** @type {(column: Path) => HTMLElement} */
  const cell = (column) => el('code.cell', el('span.narrow.soft', `${pathText(column)}: `), columnCell(view, record, column));
  const marks = SIDES.map((side) => markBadge(view, record, side, true));
  return [
    place,
    el('code.key', preview(partOf(view, record, 'key'), CELL_CHARACTERS)),
    view.columns.map(cell),
    el('code.value', state, marks, preview(partOf(view, record, 'value'), PREVIEW_CHARACTERS)),
  ];
}

// ---- the opened record ----

/** @type {(data: Bytes, decoded: import('./record_parts.js').Decoded, shown: Shown, isCut: boolean) => string} */
function formatWords(data, { json, decoder, schema_type: type, schema_id: id, subject, version, message }, { kind }, isCut) {
  const schema = [type, id ? `schema ${id}` : null, subject && (version ? `${subject} version ${version}` : subject), message];
  const format = json && type ? schema : [json && decoder !== 'json' ? decoder : ({ json: 'JSON', text: 'text' }[String(kind)] ?? 'hex')];
  return [...format, !isCut && size(bytesOf(data ?? '').length)].filter(Boolean).join(', ');
}

/** @type {(view: View, record: any, side: Side) => Child} */
function partView(view, record, side) {
  const [shown, decoded] = [partOf(view, record, side), record[`decoded_${side}`] ?? {}];
  const [reason, isCut] = [decoded.error ?? decoded.warning, record.truncated && !decoded.json];
  const mark = reason && el('p.mark', markBadge(view, record, side), sentence(reason));
  if (shown.kind === 'null' || shown.kind === 'empty') return [mark, preview(shown, 0)];
  const text = shown.text();
  const copy = () => copyText(shown.kind === 'json' && (decoded.json || !text.includes('\n')) ? indentJson(text) : text);
  /** A shortcut for the mouse: the keyboard has the field "Columns". @type {(path: Path) => Child} */
  const extra = (path) =>
    path.length > 0 &&
    set(
      button('+ column', () => view.addColumn([side, ...path]), 'text.column'),
      { tabIndex: -1 },
    );
  return [
    el('small.about.soft', formatWords(record[side], decoded, shown, isCut), !isCut && button(`Copy the ${side}`, copy, 'text.link')),
    mark,
    shown.kind === 'json' ? jsonTree(text, decoded.times ?? [], extra) : el('pre', longText(text)),
  ];
}

/** @type {(headers: {key: Bytes, value: Bytes}[]) => Child} */
function headersView(headers) {
  /** @type {(data: Bytes) => Child} */
  const whole = (data) => {
    if (!data) return preview(shownOf(data), 0);
    return typeof data === 'string' ? longText(data) : el('span.numeral', longText(shownOf(data).text()));
  };
  return headers.map(({ key, value }) => el('pre', el('span.soft', whole(key), ': '), whole(value)));
}

/** @type {(view: View, record: any) => Child} */
function recordActions(view, record) {
  const { topic, decoders } = view;
  const here = hrefOf('topics', topic, { start: 'offset', offset: record.offset, partition: record.partition, ...decoders });
  // Which topic the record goes to is still open, so only the dialog can say whether the user may write there.
  const edit = actionButton('Edit and send', () => openEditDialog(topic, record), { need: 'write' });
  return el(
    'div.buttons',
    actionButton('Send again', () => openResendDialog(topic, record), { need: 'write' }),
    !record.truncated && edit,
    button('Copy as JSON', () => copyRecord(view, record).catch((error) => toast(messageOf(error), 'critical'))),
    anchor(here, 'Link to this record'),
  );
}

/** @type {(view: View, record: any) => Child} */
function recordDetails(view, record) {
  /** @type {(title: string, content: Child) => Child} */
  const entry = (title, content) => [el('dt', title), el('dd', content)];
  return [
    record.truncated && notice('warning', 'This record is too large to be shown whole, or to be edited. “Send again” sends all of it.'),
    el(
      'dl',
      SIDES.map((side) => entry(side, partView(view, record, side))),
      record.headers.length > 0 && entry('headers', headersView(record.headers)),
      entry('time', el('code', moment(record.timestamp, true) ?? 'none', ' ', el('span.soft', record.timestamp))),
      record.transaction && entry('producer', el('code', record.producer_id)),
    ),
    recordActions(view, record),
  ];
}

/** Each line is a grid of its own, so all get the same widths. The value has what is left. @type {(list: HTMLElement) => void} */
export function fitColumns({ parentElement: sheet }) {
  const [head, ...lines] = [...(sheet?.querySelectorAll('.line') ?? [])].map((line) => [...line.children].slice(0, -1));
  /** @type {(cell?: Element) => number} */
  const lengthOf = (cell) => (cell?.textContent?.length ?? 0) - (cell?.querySelector('.narrow')?.textContent?.length ?? 0);
  const widths = head.map((title, i) => Math.max(lengthOf(title) * 0.9, ...lines.map((cells) => lengthOf(cells[i]))));
  // The time, the partition and the offset keep their width; the others give way if the sheet is too narrow.
  const tracks = widths.map(
    (width, i) => `minmax(${i < 3 ? width : Math.min(width, 10)}ch, ${Math.min(width, COLUMN_CHARACTERS) + 0.2}ch)`,
  );
  sheet?.style.setProperty('--columns', tracks.join(' '));
}

/** @type {(view: View) => Child} */
export const listHead = ({ columns }) =>
  ['Time', 'Partition', 'Offset', 'Key', ...columns.map(pathText), 'Value'].map((title) => set(el('small', title), { title }));

/**
 * `redraw` fills the line again, after the columns have changed.
 * @type {(view: View, record: any) => {element: HTMLElement, redraw: () => void}}
 */
export function recordView(view, record) {
  const line = el(record.marker ? 'div.line' : 'summary.line');
  const element = el(record.marker ? 'div.record' : 'details.record', line);
  const redraw = () => fill(line, lineCells(view, record));
  redraw();
  // A long record is laid out only when it is opened.
  element.ontoggle = () => element.children.length === 1 && element.append(el('div', recordDetails(view, record)));
  return { element, redraw };
}
