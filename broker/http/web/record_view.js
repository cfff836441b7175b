// One record: a line that opens to show all of it.
import { hrefOf } from './address.js';
import { indentJson, moment, sentence, size } from './format.js';
import { anchor, badge, el, set } from './parts.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {string | {base64: string} | null} Bytes */
/** @typedef {{schema_id: number | null, schema_type: string | null, json?: string, error?: string} | undefined} Decoded */

const PREVIEW_CHARACTERS = 300;
/** @type {Record<string, [string, string]>} */
const TRANSACTION_STATES = {
  committed: ['good', 'committed'],
  aborted: ['critical', 'aborted'],
  pending: ['warning', 'in or after an open transaction'],
};

/** @type {(base64: string) => string} */
const hex = (base64) => Array.from(atob(base64), (c) => c.charCodeAt(0).toString(16).padStart(2, '0')).join(' ');

/** @type {(data: Bytes, decoded: Decoded) => Child} */
function preview(data, decoded) {
  if (!data) return el('em.soft', data === null ? 'null' : 'empty');
  const text = decoded?.json ?? (typeof data === 'string' ? data : hex(data.base64.slice(0, PREVIEW_CHARACTERS)));
  return text.slice(0, PREVIEW_CHARACTERS);
}

/** @type {(data: Bytes, decoded?: Decoded) => Child} */
function fullView(data, decoded) {
  if (decoded?.json)
    return [el('small.soft', `${decoded.schema_type}, schema ${decoded.schema_id ?? 'by GUID'}`), el('pre', indentJson(decoded.json))];
  if (!data) return preview(data, decoded);
  const failure = decoded?.error && el('small', badge('warning', 'not decoded'), ' ', sentence(decoded.error));
  if (typeof data === 'string') return [failure, el('pre', indentJson(data))];
  return [failure, el('div', el('small.soft', `binary, ${size(atob(data.base64).length)}`)), el('pre', hex(data.base64))];
}

/** @type {(topic: string, record: any) => Child} */
function recordDetails(topic, record) {
  /** @type {(title: string, view: Child) => Child} */
  const entry = (title, view) => [el('dt', title), el('dd', view)];
  /** @type {(header: {key: Bytes, value: Bytes}) => Child} */
  const header = ({ key, value }) =>
    entry(
      'header',
      typeof key === 'string' && typeof value === 'string' ? el('pre', `${key}: ${value}`) : [fullView(key), fullView(value)],
    );
  const here = hrefOf('topics', topic, { start: 'offset', offset: record.offset, partition: record.partition });
  return [
    el(
      'dl',
      entry('key', fullView(record.key, record.decoded_key)),
      entry('value', fullView(record.value, record.decoded_value)),
      record.headers.map(header),
      record.transaction && entry('producer', record.producer_id),
    ),
    el('p', el('small', record.truncated && 'It is too large to be shown whole. ', anchor(here, 'Link to this record'))),
  ];
}

/** @type {(topic: string, record: any) => HTMLElement} */
export function recordView(topic, record) {
  const place = `partition ${record.partition} · offset ${record.offset}`;
  const state = record.transaction && [' · ', badge(...TRANSACTION_STATES[record.transaction])];
  const head = el('small.soft', el('span', moment(record.timestamp) ?? 'no time'), ' ', el('span', place, state));
  if (record.marker)
    return el('div.record', el('div.line', head, el('em.soft.value', 'Marker: the end of a transaction. Consumers skip it.')));
  const key = el('code.key', preview(record.key, record.decoded_key));
  const view = el('details.record', el('summary.line', head, key, el('code.value', preview(record.value, record.decoded_value))));
  // A long record is laid out only when it is opened.
  return set(view, { ontoggle: () => view.children.length === 1 && view.append(el('div', recordDetails(topic, record))) });
}
