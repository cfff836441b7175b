// What the node says of a record's key or value, in the form that the list, the opened record and the send form share.
import { isContainer, isJson } from './json_text.js';

/** @typedef {string | {base64: string} | null} Bytes */
/** @typedef {'key' | 'value'} Side */
/**
 * @typedef {{decoder?: string, json?: string, error?: string, warning?: string, mark?: string, schema_id?: number | null,
 *            schema_type?: string | null, subject?: string, version?: number, message?: string,
 *            times?: import('./json_tree.js').Time[]}} Decoded
 */
/**
 * `text` is made when it is read, since that of a large binary value is costly.
 * @typedef {{kind: 'null' | 'empty' | 'json' | 'text' | 'hex', text: (characters?: number) => string}} Shown
 */

/** @type {Side[]} */
export const SIDES = ['key', 'value'];
/** Kafka's serializers of numbers: the name of the decoder, its title and its size. @type {[string, string, number][]} */
export const NUMBERS = [
  ['short', 'Short (16 bits)', 2],
  ['int', 'Integer (32 bits)', 4],
  ['long', 'Long (64 bits)', 8],
  ['float', 'Float', 4],
  ['double', 'Double', 8],
];

/** @type {(data: string | {base64: string}, most?: number) => Uint8Array} */
export function bytesOf(data, most = Infinity) {
  if (typeof data === 'string') return new TextEncoder().encode(data.slice(0, most));
  return Uint8Array.from(atob(data.base64.slice(0, 4 * most)), (c) => c.charCodeAt(0));
}

/**
 * Names a record to the node, which refuses if another one has taken its place.
 * @type {(record: {partition: number, offset: number, checksum: number}) => string}
 */
export const placeOf = ({ partition, offset, checksum }) => `${partition}:${offset}:${checksum}`;

/** @type {(bytes: Uint8Array) => string} */
export const hexOf = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ');

/** Control characters become their pictures. @type {(bytes: Uint8Array) => string} */
const textOf = (bytes) =>
  new TextDecoder().decode(bytes).replace(/[^\t\n\r -\uffff]/g, (c) => String.fromCharCode(0x2400 + c.charCodeAt(0)));

/** `decoder` is the one that the user has chosen. @type {(data: Bytes, decoded?: Decoded, decoder?: string) => Shown} */
export function shownOf(data, decoded = {}, decoder = 'auto') {
  const { json } = decoded;
  if (json) return { kind: 'json', text: () => json };
  if (!data) return { kind: data === null ? 'null' : 'empty', text: () => '' };
  if (typeof data !== 'string' && decoder === 'text' && !decoded.mark) return { kind: 'text', text: (most) => textOf(bytesOf(data, most)) };
  if (typeof data !== 'string' || decoder === 'hex') return { kind: 'hex', text: (most) => hexOf(bytesOf(data, most)) };
  const isTree = decoder !== 'text' && isContainer(data.trimStart()) && isJson(data);
  return isTree ? { kind: 'json', text: () => data.trim() } : { kind: 'text', text: () => data };
}

/** The tone and the words of a mark. @type {(decoded?: Decoded, decoder?: string) => [string, string] | null} */
export function markOf({ mark, error, json } = {}, decoder = 'auto') {
  if (mark === 'bad') return ['critical', decoder === 'auto' ? "not in the topic's format" : 'does not fit the decoder'];
  if (mark === 'unsure') return ['warning', json ? 'schema not certain' : 'not checked'];
  return error ? ['warning', 'not decoded'] : null;
}
