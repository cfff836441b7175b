// The editor of a key or a value in the send form: its text, and the format that turns the text into bytes.
import { topicPath, withQuery } from './address.js';
import { ask, messageOf } from './api.js';
import { indentJson, sentence } from './format.js';
import { field, select, textArea } from './forms.js';
import { button, el, fill, set } from './parts.js';
import { bytesOf, hexOf, NUMBERS } from './record_parts.js';

/** @typedef {import('./record_parts.js').Side} Side */
/** @typedef {import('./record_parts.js').Decoded} Decoded */
/**
 * What the node says of a subject.
 * @typedef {{subject?: string | null, example?: string | null, warning?: string, messages?: string[]}} Format
 */
/**
 * `values` are the parameters with which the node encodes the bytes.
 * @typedef {{bytes: Uint8Array, values: import('./address.js').Values}} Part
 */

const OF_RECORD = 'record';
const OF_SUBJECT = 'subject:';

/** @type {(side: Side, text: string) => Uint8Array} */
function parseHex(side, text) {
  const digits = text.replace(/\s/g, '');
  if (/[^0-9a-f]/i.test(digits) || digits.length % 2) throw new Error(`The ${side} must be pairs of hex digits, such as 00 ff.`);
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
}

/** Big-endian, as Kafka's serializers write them. @type {(side: Side, text: string, type: string, size: number) => Uint8Array} */
function parseNumber(side, text, type, size) {
  const out = new DataView(new ArrayBuffer(8));
  if (type === 'float' || type === 'double') {
    const word = text.replace(/^"(.*)"$/, '$1');
    const real = type === 'float' ? Math.fround(Number(word)) : Number(word);
    if (!/^(NaN|-?Infinity)$/.test(word) && !(word && Number.isFinite(real)))
      throw new Error(`The ${side} must be a ${type}, such as 1.5.`);
    out[type === 'float' ? 'setFloat32' : 'setFloat64'](8 - size, real);
  } else {
    const most = 2n ** BigInt(8 * size - 1);
    if (!/^-?\d+$/.test(text) || BigInt(text) < -most || BigInt(text) >= most)
      throw new Error(`The ${side} must be a whole number from ${-most} to ${most - 1n}.`);
    out.setBigInt64(0, BigInt(text));
  }
  return new Uint8Array(out.buffer.slice(8 - size));
}

/**
 * The format and the text that stand for a record's part as it is.
 * @type {(data: import('./record_parts.js').Bytes, decoded: Decoded) => string[]}
 */
function editableOf(data, { json, subject, decoder }) {
  if (json && subject) return [OF_RECORD, indentJson(json)];
  if (json && NUMBERS.some(([name]) => name === decoder)) return [String(decoder), json];
  return data && typeof data !== 'string' ? ['hex', hexOf(bytesOf(data))] : ['', data ?? ''];
}

/**
 * A text area turns each line end into LF, but formats such as HL7 need their CR. Lines behind the first change are paired from the end.
 * @type {(original: string, edited: string) => string}
 */
function withLineEndsOf(original, edited) {
  const [ends, before, after] = [original.match(/\r\n?|\n/g) ?? [], original.split(/\r\n?|\n/), edited.split('\n')];
  const changed = after.findIndex((line, i) => line !== before[i]);
  /** @type {(i: number) => string} */
  const endOf = (i) => ends[changed < 0 || i < changed ? i : Math.max(changed, i + before.length - after.length)] ?? ends.at(-1) ?? '\n';
  return after.map((line, i) => (i < after.length - 1 ? line + endOf(i) : line)).join('');
}

/** @type {(subjects: string[], decoded: Decoded) => string[][]} */
function formatChoices(subjects, { json, subject, version, message }) {
  const own =
    json && subject ? [[OF_RECORD, [`As it was: ${subject}`, version && `version ${version}`, message].filter(Boolean).join(', ')]] : [];
  const plain = [['', 'Text'], ['hex', 'Hex'], ...NUMBERS.map(([name, title]) => [name, title])];
  return [...own, ...plain, ...subjects.map((name) => [OF_SUBJECT + name, `Schema ${name}`])];
}

/**
 * The choice of a Protobuf message, and the example.
 * @type {(topic: string, side: Side, format: HTMLSelectElement, text: HTMLTextAreaElement, known: Format) =>
 *   {fields: HTMLElement[], hint: HTMLElement, message: HTMLSelectElement}}
 */
function schemaControls(topic, side, format, text, known) {
  const [message, hint] = [select(`${side}_message`, []), el('small.soft')];
  const subject = () => (format.value.startsWith(OF_SUBJECT) ? format.value.slice(OF_SUBJECT.length) : '');
  /** @type {(chosen?: string) => Promise<Format>} */
  const load = (chosen) =>
    ask(withQuery(topicPath(topic, 'format'), { [`${side}_subject`]: subject(), [`${side}_message`]: chosen })).then(
      (answer) => answer[side],
      (error) => ({ warning: messageOf(error) }),
    );
  /** @type {(answer: Format) => void} */
  function takeExample({ example, warning }) {
    if (example) text.value = indentJson(example);
    fill(hint, warning && sentence(warning));
    text.dispatchEvent(new Event('input', { bubbles: true }));
  }
  const fields = [field('Message', message), button(`Example ${side}`, () => load(message.value).then(takeExample))];
  /** @type {(answer: Format) => void} */
  function offer({ messages = [] }) {
    fill(
      message,
      messages.map((name) => new Option(name)),
    );
    fields[0].hidden = messages.length < 2;
    fields[1].hidden = !subject();
  }
  format.onchange = () => {
    const asked = subject();
    offer({});
    fill(hint);
    if (asked) load().then((answer) => asked === subject() && offer(answer));
  };
  offer(subject() ? known : {});
  if (subject() && side === 'value' && text.dataset.isNew) takeExample(known);
  return { fields, hint, message };
}

/**
 * `known` is the topic's format, and `record` the one that is edited, if any. `read` returns null while that one's part is unchanged.
 * @type {(topic: string, side: Side, subjects: string[], known: Format, record?: any) => {element: HTMLElement, read: () => Part | null}}
 */
export function partEditor(topic, side, subjects, known, record) {
  /** @type {Decoded} */
  const decoded = record?.[`decoded_${side}`] ?? {};
  const [ownFormat, ownText] = editableOf(record?.[side] ?? null, decoded);
  // Text that is not in the topic's format is most often JSON that nobody has encoded.
  const wantsSchema = known.subject && (!record || (ownFormat === '' && (decoded.mark === 'bad' || record[side] === null)));
  const choices = formatChoices([...new Set([known.subject ?? [], subjects].flat())], decoded);
  const format = select(`${side}_format`, choices, wantsSchema ? OF_SUBJECT + known.subject : ownFormat);
  const text = textArea(side, {
    rows: side === 'value' ? 10 : ownText.length > 40 || wantsSchema || ownFormat === OF_RECORD ? 3 : 1,
    value: wantsSchema ? indentJson(ownText) : ownText,
  });
  const shownText = text.value; // a text area changes line ends
  if (!record) text.dataset.isNew = '1';
  const { fields, hint, message } = schemaControls(topic, side, format, text, known);
  /** @type {() => Part | null} */
  function read() {
    const [, , size] = NUMBERS.find(([name]) => name === format.value) ?? [];
    const isUnchanged = record && text.value === shownText && (format.value === ownFormat || record[side] === null);
    if (isUnchanged) return null;
    if (side === 'key' && !text.value) return { bytes: new Uint8Array(), values: {} };
    if (format.value === 'hex') return { bytes: parseHex(side, text.value), values: {} };
    if (size) return { bytes: parseNumber(side, text.value.trim(), format.value, size), values: {} };
    const chosen = { subject: format.value.slice(OF_SUBJECT.length), version: null, message: message.value };
    const schema = format.value === OF_RECORD ? { ...decoded, version: 'source' } : chosen;
    const values = { [`${side}_subject`]: schema.subject, [`${side}_version`]: schema.version, [`${side}_message`]: schema.message };
    return { bytes: bytesOf(ownFormat === '' ? withLineEndsOf(ownText, text.value) : text.value), values };
  }
  const controls = el('div', field(`Format of the ${side}`, format), fields);
  const element = el(`fieldset.part.of-${side}`, field(side === 'key' ? 'Key' : 'Value', text), controls, hint);
  return { element: set(element, { ariaLabel: side }), read };
}
