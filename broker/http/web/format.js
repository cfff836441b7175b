// Numbers and words for people. An unknown number stays null, and tables and tiles show a dash for it.

/** @typedef {number | null | undefined} Known */

const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
/** @type {[number, string][]} */
const TIME_UNITS = [
  [86400, 'days'],
  [3600, 'h'],
  [60, 'min'],
];

/** @type {(text: string) => string} */
export const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + (/[.?]$/.test(text) ? '' : '.');
/** @type {(n: Known) => string | null} */
export const count = (n) => n?.toLocaleString('en', { maximumFractionDigits: n < 10 ? 1 : 0 }) ?? null;
/** @type {(n: number, noun: string) => string} */
export const counted = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;
/** @type {(text: string | null) => string | null} */
export const perSecond = (text) => text && `${text}/s`;

/**
 * In the browser's zone, as 2026-01-31 12:00:00+01:00, which the commands read as the same time. An exact one also has its milliseconds.
 * @type {(ms: Known, isExact?: boolean) => string | null}
 */
export function moment(ms, isExact = false) {
  if (typeof ms !== 'number' || ms < 0) return null;
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) return `${ms} ms`; // a producer may write any number
  const ahead = -date.getTimezoneOffset();
  const zone = new Date(Math.abs(ahead) * 60_000).toISOString().slice(11, 16);
  const fraction = isExact && ms % 1000 ? date.toISOString().slice(-5, -1) : '';
  return date.toLocaleString('sv') + fraction + (ahead ? (ahead > 0 ? '+' : '-') + zone : 'Z');
}

/** @type {(bytes: Known) => string | null} */
export function size(bytes) {
  if (typeof bytes !== 'number') return null;
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), SIZE_UNITS.length - 1);
  return `${count(bytes / 1024 ** power)}\u00a0${SIZE_UNITS[power]}`;
}

/** @type {(seconds: Known) => string | null} */
export function duration(seconds) {
  if (typeof seconds !== 'number') return null;
  const [length, unit] = TIME_UNITS.find(([each]) => seconds >= 2 * each) ?? [1, 's'];
  return `${count(seconds / length)}\u00a0${unit}`;
}

/** @type {(ms: Known) => string | null} */
export const age = (ms) => (typeof ms === 'number' ? duration(ms / 1000) : null);

/**
 * Returns a function that gives the rate of a counter since its last call with that key. Null at first, and when the counter begins again.
 * @returns {(key: string, value: Known, ms: Known) => number | null}
 */
export function createMeter() {
  /** @type {Map<string, {value: number, ms: number, rate: number | null}>} */
  const last = new Map();
  return (key, value, ms) => {
    const old = last.get(key);
    if (typeof value !== 'number' || typeof ms !== 'number') return null;
    if (old?.ms === ms) return old.rate;
    const rate = old && value >= old.value ? ((value - old.value) * 1000) / (ms - old.ms) : null;
    last.set(key, { value, ms, rate });
    return rate;
  };
}

/**
 * Indents JSON without parsing its numbers, which would round those of 64 bits. Other text stays as it is.
 * @type {(text: string) => string}
 */
export function indentJson(text) {
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let depth = 0;
  const newLine = () => `\n${'  '.repeat(Math.min(depth, 20))}`;
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
    if (token === '{' || token === '[' || token === ',') return token + newLine();
    if (token === '}' || token === ']') return newLine() + token;
    return token === ':' ? ': ' : token.trim();
  });
}
