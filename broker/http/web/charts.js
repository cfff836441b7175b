// Charts of the last hour, from the history that the brokers keep. The pointer and the arrow keys read single values.
import { withQuery } from './address.js';
import { count, perSecond, sentence, size } from './format.js';
import { live } from './live.js';
import { el, set, UNKNOWN } from './parts.js';

/** @typedef {(value: number | null) => string | null} Format */
/** @typedef {{x: number, ms: number, value: number | null}} Point */

const EVERY_MS = 10000;
const SHORTEST_MINUTES = 5; // of the axis; a young cluster has no more to show

/** @type {(ms: number) => string} */
const clock = (ms) => new Date(ms).toLocaleTimeString('sv', { timeStyle: 'short' });

/** @type {(tag: string, attributes: Record<string, string>, ...children: Element[]) => Element} */
function svg(tag, attributes, ...children) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

/** An unknown value is a gap. @type {(points: Point[], top: number) => Element} */
function drawing(points, top) {
  /** @type {{x: number, y: number}[][]} */
  const runs = [[]];
  for (const { x, value } of points) {
    if (value === null) runs.push([]);
    else runs[runs.length - 1].push({ x, y: 99 - (value / top) * 96 });
  }
  const paths = runs
    .filter((run) => run.length > 0)
    .flatMap((run) => {
      const line = `M${run.map(({ x, y }) => `${x},${y}`).join('L')}h0`;
      return [svg('path', { class: 'area', d: `${line}V100H${run[0].x}z` }), svg('path', { class: 'line', d: line })];
    });
  const cursor = svg('path', { class: 'cursor', d: '' });
  return svg('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': 'true' }, ...paths, cursor);
}

/** @type {(points: Point[], format: Format) => Partial<HTMLElement>} */
function readers(points, format) {
  const latest = points.filter(({ value }) => value !== null).at(-1) ?? points[points.length - 1];
  /** @type {(event: Event, index: number | null) => void} */
  const show = (event, index) => {
    const figure = /** @type {HTMLElement} */ (event.currentTarget);
    const point = index === null ? latest : points[index];
    figure.querySelector('strong')?.replaceChildren(format(point.value) ?? UNKNOWN);
    figure.querySelector('time')?.replaceChildren(index === null ? '' : `at ${clock(point.ms)}`);
    figure.querySelector('.cursor')?.setAttribute('d', index === null ? '' : `M${point.x},0V100`);
  };
  /** @type {(x: number) => number} */
  const nearest = (x) => points.reduce((best, point, i) => (Math.abs(point.x - x) < Math.abs(points[best].x - x) ? i : best), 0);
  return {
    onpointerleave: (event) => show(event, null),
    onblur: (event) => show(event, null),
    onpointermove(event) {
      const box = /** @type {HTMLElement} */ (event.currentTarget).querySelector('svg')?.getBoundingClientRect();
      if (box) show(event, nearest(((event.clientX - box.left) / box.width) * 100));
    },
    onkeydown(event) {
      const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
      const cursor = /** @type {HTMLElement} */ (event.currentTarget).querySelector('.cursor')?.getAttribute('d');
      if (step) show(event, Math.min(Math.max(nearest(cursor ? parseFloat(cursor.slice(1)) : 100) + step, 0), points.length - 1));
    },
  };
}

/** @type {(title: string, times: number[], values: (number | null)[], format: Format) => HTMLElement} */
function chart(title, times, values, format) {
  const known = values.filter((value) => value !== null);
  const first = Math.max(
    Math.min(
      values.findIndex((value) => value !== null),
      times.length - 1 - SHORTEST_MINUTES,
    ),
    0,
  );
  const [fromMs, toMs] = [times[first], times[times.length - 1]];
  const points = times.map((ms, i) => ({ x: ((ms - fromMs) / (toMs - fromMs)) * 100, ms, value: values[i] })).slice(first);
  const peak = Math.max(...known, 0);
  const figure = el(
    'figure.tile.chart',
    el('figcaption.soft', el('span', title), el('small', known.length > 0 ? `peak ${format(peak)}` : 'no data')),
    el('div', el('strong', format(known.at(-1) ?? null) ?? UNKNOWN), ' ', el('time.soft')),
    drawing(points, peak || 1),
    el(
      'div.axis.soft',
      [fromMs, (fromMs + toMs) / 2].map((ms) => el('small', clock(ms))),
      el('small', 'now'),
    ),
  );
  return set(figure, { tabIndex: 0 }, readers(points, format));
}

/** @type {(history: {warnings: string[]}) => HTMLElement[]} */
const notes = ({ warnings }) => warnings.map((text) => el('p.soft', el('small', sentence(text))));

/** Of a topic, or of the cluster. @type {(topic?: string) => HTMLElement} */
export const trafficCharts = (topic) =>
  live(withQuery('history', { topic }), EVERY_MS, (history) => [
    el(
      'div.tiles',
      chart('Records in', history.times, history.records_in, (value) => perSecond(count(value))),
      chart('Bytes in', history.times, history.bytes_in, (value) => perSecond(size(value))),
      chart('Bytes out', history.times, history.bytes_out, (value) => perSecond(size(value))),
    ),
    notes(history),
  ]);

/** @type {(group: string) => HTMLElement} */
export const lagChart = (group) =>
  live(`history?group=${encodeURIComponent(group)}`, EVERY_MS, (history) => [
    el('div.tiles', chart('Lag of the committed offsets', history.times, history.lag, count)),
    notes(history),
  ]);
