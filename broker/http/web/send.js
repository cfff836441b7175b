// The dialogs that send one record: a new one, or one of a topic, as it is or edited. The node copies what is not edited byte for byte.
import { link, queryOf, topicPath } from './address.js';
import { ask, session } from './api.js';
import { moment, sentence } from './format.js';
import { checkbox, field, input, linesOf, openDialog, select, textArea } from './forms.js';
import { el, fill, set } from './parts.js';
import { placeOf, shownOf, SIDES } from './record_parts.js';
import { findRefusal, onTopic } from './rights.js';
import { partEditor } from './send_part.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {import('./address.js').Values} Values */
/** @typedef {import('./forms.js').FormValues} FormValues */
/** @typedef {{key: import('./record_parts.js').Bytes, value: import('./record_parts.js').Bytes}} Header */
/**
 * `queries` follow the others in their order.
 * @typedef {{keep: string[], values?: Values, queries?: string[], body?: Uint8Array}} Content
 */

const PARTITIONERS = [
  ['', 'Java (murmur2)'],
  ['crc32', 'librdkafka (crc32)'],
  ['fnv1a', 'Sarama (fnv1a)'],
];

// ---- headers ----

/** Whether a line NAME: VALUE gives the header back as it is. @type {(header: Header) => boolean} */
const fitsLine = ({ key, value }) =>
  typeof key === 'string' && typeof value === 'string' && /^[^:\s]([^:\r\n]*[^:\s])?$/.test(key) && /^(\S([^\r\n]*\S)?)?$/.test(value);

/**
 * A number is the index of one of the source's headers. Those in a row share a parameter, since a request has room for few.
 * @type {(headers: (number | string)[]) => string[]}
 */
function headerQueries(headers) {
  /** @type {string[]} */
  const queries = [];
  let first = 0;
  headers.forEach((each, i) => {
    if (typeof each === 'string') queries.push(`header=${encodeURIComponent(each.replace(/\s*:\s*/, ':'))}`);
    else if (headers[i - 1] === each - 1) queries[queries.length - 1] = `source_header=${first}-${each}`;
    else queries.push(`source_header=${(first = each)}`);
  });
  return queries;
}

/**
 * Headers that are no such lines can only be kept or left out.
 * @type {(headers: Header[]) => {element: Child, read: () => string[] | null}}
 */
function headersEditor(headers) {
  const lines = headers.map((header) => (fitsLine(header) ? `${header.key}: ${header.value}`.trim() : null));
  const text = textArea('headers', { rows: 2, value: lines.filter(Boolean).join('\n') });
  const shown = text.value;
  /** @type {(header: Header, i: number) => HTMLElement | null} */
  const boxOf = ({ key }, i) =>
    lines[i] ? null : checkbox(`Keep the header “${shownOf(key).text(60).slice(0, 60)}”`, `header_${i}`, true);
  const boxes = headers.map(boxOf);
  /** @type {(i: number) => boolean} */
  const isTicked = (i) => Boolean(boxes[i]?.querySelector('input')?.checked);
  /** Each line takes the place of one that was there, so that the order stays. Null: nothing has changed. */
  function read() {
    if (headers.length > 0 && text.value === shown && lines.every((line, i) => line || isTicked(i))) return null;
    const unused = [...lines];
    const typed = linesOf(text.value).map((line) => {
      const index = unused.indexOf(line);
      if (index < 0) return line;
      unused[index] = null;
      return index;
    });
    return headerQueries([...lines.flatMap((line, i) => (line ? (typed.shift() ?? []) : isTicked(i) ? i : [])), ...typed]);
  }
  return { element: [field('Headers', text, 'NAME: VALUE, one on each line.'), boxes], read };
}

// ---- what is sent ----

/** A cluster without a registry, or a user who may not see it, still sends text. @type {(path: string) => Promise<any>} */
const askIfAllowed = async (path) => (session.refused.details ? {} : ask(path).catch(() => ({})));

/** @type {(topic: string, record?: any) => Promise<{fields: Child, read: () => Content}>} */
async function contentEditor(topic, record) {
  const [{ subjects = [] }, formats] = await Promise.all(['schemas', topicPath(topic, 'format')].map(askIfAllowed));
  const names = subjects.map((/** @type {{name: string}} */ subject) => subject.name);
  const [key, value] = SIDES.map((side) => partEditor(topic, side, names, formats[side] ?? {}, record));
  const headers = headersEditor(record?.headers ?? []);
  const tombstone = checkbox('No value: a tombstone, which deletes the key from a compacted topic', 'tombstone', record?.value === null);
  const isTombstone = () => Boolean(tombstone.querySelector('input')?.checked);
  tombstone.onchange = () => set(value.element, { disabled: isTombstone() });
  set(value.element, { disabled: isTombstone() });
  /** @type {() => Content} */
  function read() {
    const none = { bytes: new Uint8Array(), values: { tombstone: isTombstone() } };
    const parts = {
      key: key.read(),
      value: isTombstone() ? none : (value.read() ?? (record.value === null ? none : null)),
      headers: headers.read(),
    };
    const keyQuery = parts.key?.bytes.length
      ? `key=${Array.from(parts.key.bytes, (byte) => `%${byte.toString(16).padStart(2, '0')}`).join('')}`
      : [];
    return {
      keep: Object.entries(parts).flatMap(([name, part]) => (part ? [] : name)),
      values: { ...parts.key?.values, ...parts.value?.values },
      queries: [keyQuery, parts.headers ?? []].flat(),
      body: parts.value?.bytes,
    };
  }
  return { fields: [key.element, value.element, tombstone, headers.element], read };
}

// ---- where it goes ----

/** @type {(topic: string) => Child} */
function topicField(topic) {
  const [control, refusal] = [input('topic', { value: topic, required: true }), set(el('small.error'), { role: 'status' })];
  control.onchange = async () => {
    const name = control.value.trim();
    const reason = await findRefusal({ need: 'write', ...onTopic('Write', name) });
    if (name === control.value.trim()) fill(refusal, reason && sentence(reason));
  };
  control.oninput = () => fill(refusal);
  control.onchange(new Event('change'));
  return field('To the topic', control, refusal);
}

/** @type {(topic: string, record?: any) => Child} */
function placeFields(topic, record) {
  const partition = input('partition', { type: 'number', min: '0', placeholder: 'by key' });
  const row = el(
    'div.row',
    record && topicField(topic),
    field('Partition', partition),
    field('Partitioner', select('partitioner', PARTITIONERS)),
  );
  if (!record) return row;
  const same = checkbox(`Keep its partition, ${record.partition}`, 'keeps_partition');
  same.onchange = () => (partition.disabled = Boolean(same.querySelector('input')?.checked));
  return [row, same, record.timestamp !== null && checkbox(`Keep its timestamp, ${moment(record.timestamp)}`, 'keeps_time')];
}

/** @type {(topic: string, record: any, content: Content, form: FormValues) => Promise<Child>} */
async function send(topic, record, { keep, values, queries = [], body }, form) {
  const target = form.topic?.trim() ?? topic;
  const place = { partition: form.keeps_partition ? record.partition : form.partition, partitioner: form.partitioner };
  const kept = [...keep, ...(form.keeps_time ? ['timestamp'] : [])];
  const source = record ? [`source=${topic}:${placeOf(record)}`, `keep=${kept}`] : [];
  const query = [queryOf({ ...values, ...place, check: !form.anyway }), ...source, ...queries].filter(Boolean).join('&');
  const sent = await ask(`${topicPath(target, 'records')}?${query}`, { method: 'POST', body: /** @type {BodyInit} */ (body) });
  if (!record) document.querySelector('.browser')?.dispatchEvent(new Event('changed'));
  const there = link('topics', target, { start: 'offset', partition: sent.partition, offset: sent.offset }, 'Show it');
  return [`Written to partition ${sent.partition}${target === topic ? '' : ` of ${target}`} at offset ${sent.offset}. `, there];
}

/** @type {(title: string, topic: string, record: any, fields: Child, read: () => Content) => void} */
function openRecordDialog(title, topic, record, fields, read) {
  openDialog({
    title,
    submit: 'Send',
    insistence: { title: 'Send it anyway', name: 'anyway' },
    fields: [fields, placeFields(topic, record)],
    run: async (form) => send(topic, record, read(), form),
  });
}

/** @type {(topic: string) => Promise<void>} */
export async function openSendDialog(topic) {
  const { fields, read } = await contentEditor(topic);
  openRecordDialog(`Send a record to ${topic}`, topic, null, fields, read);
}

/** @type {(topic: string, record: any) => Promise<void>} */
export async function openEditDialog(topic, record) {
  const { fields, read } = await contentEditor(topic, record);
  openRecordDialog(`Edit offset ${record.offset} of ${topic}-${record.partition}, and send it`, topic, record, fields, read);
}

/** @type {(topic: string, record: any) => void} */
export function openResendDialog(topic, record) {
  const text = el('p', 'Its key, value and headers are copied byte for byte. The original stays.');
  const title = `Send offset ${record.offset} of ${topic}-${record.partition} again`;
  openRecordDialog(title, topic, record, text, () => ({ keep: ['key', 'value', 'headers'] }));
}
