// The differences between two texts, line by line.
import { counted } from './format.js';
import { el } from './parts.js';

/** @typedef {[' ' | '-' | '+', string]} Line */

const CELLS_MAX = 4_000_000; // beyond it, all between the common start and the common end counts as changed
const CONTEXT_LINES = 4;

/** Keeps a longest common subsequence. @type {(old: string[], fresh: string[]) => Line[]} */
function compareMiddles(old, fresh) {
  const width = fresh.length + 1;
  const kept = new Uint16Array(old.length * fresh.length <= CELLS_MAX ? (old.length + 1) * width : 0);
  for (let i = kept.length > 0 ? old.length - 1 : -1; i >= 0; i--)
    for (let k = fresh.length - 1, at = i * width + k; k >= 0; k--, at--)
      kept[at] = old[i] === fresh[k] ? kept[at + width + 1] + 1 : Math.max(kept[at + width], kept[at + 1]);
  /** @type {Line[]} */
  const lines = [];
  for (let i = 0, k = 0; i < old.length || k < fresh.length;) {
    const addsFirst = i === old.length || (k < fresh.length && kept[i * width + k + 1] > kept[(i + 1) * width + k]);
    if (old[i] !== fresh[k]) {
      lines.push(addsFirst ? ['+', fresh[k++]] : ['-', old[i++]]);
      continue;
    }
    lines.push([' ', old[i++]]);
    k++;
  }
  return lines;
}

/** @type {(old: string[], fresh: string[]) => Line[]} */
function compareLines(old, fresh) {
  const shorter = Math.min(old.length, fresh.length);
  let [head, tail] = [0, 0];
  while (head < shorter && old[head] === fresh[head]) head++;
  while (head + tail < shorter && old.at(-1 - tail) === fresh.at(-1 - tail)) tail++;
  /** @type {(text: string) => Line} */
  const same = (text) => [' ', text];
  const middle = compareMiddles(old.slice(head, old.length - tail), fresh.slice(head, fresh.length - tail));
  return [...old.slice(0, head).map(same), ...middle, ...old.slice(old.length - tail).map(same)];
}

/** @type {(old: string, fresh: string) => HTMLElement} */
export function diffView(old, fresh) {
  const lines = compareLines(old.split('\n'), fresh.split('\n'));
  if (lines.every(([sign]) => sign === ' ')) return el('p.card.soft', 'The two texts are the same.');
  const view = el('pre.code.diff');
  let hidden = 0;
  lines.forEach(([sign, text], i) => {
    const isShown = lines.slice(Math.max(i - CONTEXT_LINES, 0), i + CONTEXT_LINES + 1).some(([each]) => each !== ' ');
    hidden += Number(!isShown);
    if (hidden > 0 && (isShown || i === lines.length - 1)) view.append(el('span.soft', `  … ${counted(hidden, 'unchanged line')}`));
    if (!isShown) return;
    hidden = 0;
    view.append(el({ '+': 'ins', '-': 'del', ' ': 'span' }[sign], `${sign} ${text}`));
  });
  return view;
}
