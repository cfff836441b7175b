// Browses, searches and follows the records of a topic. A search is a series of short requests, so it has progress and can stop.
import { changeAddress, currentAddress, withQuery } from './address.js';
import { ask, messageOf, session } from './api.js';
import { count, counted, sentence } from './format.js';
import { field, fieldsByChoice, input, select, valuesOf } from './forms.js';
import { refusalNotice } from './live.js';
import { button, el, fill, notice, set } from './parts.js';
import { recordView } from './record_view.js';

/** @typedef {import('./address.js').Values} Values */
/**
 * One query, from its first request until another replaces it.
 * @typedef {{topic: string, filter: Values, isSearch: boolean, isBackward: boolean, isLive: boolean, cursor: string | null, span: number,
 *            scanned: number, left: number, skipped: number, records: any[], warnings: Set<string>, turn: number,
 *            list: HTMLElement, status: HTMLElement, controls: HTMLElement, footer: HTMLElement}} Reading
 */

const PAGE_RECORDS = 25;
const SHOWN_MAX = 500;
const SCAN_MS = 1000;
const LIVE_EVERY_MS = 1000;
const SPAN_LEAST = 1000; // offsets of each partition in one step of a search backwards
const SPAN_MOST = 10_000_000;
const STARTS = [
  ['', 'Newest'],
  ['oldest', 'Oldest'],
  ['offset', 'From an offset'],
  ['time', 'From a time'],
  ['live', 'Live'],
];
const PLACES = [
  ['', 'Anywhere'],
  ['key', 'In the key'],
  ['value', 'In the value'],
  ['header', 'In a header'],
  ['exact', 'The exact key'],
];

/** @type {(topic: string) => string} */
export const recordsPath = (topic) => `topics/${encodeURIComponent(topic)}/records`;

/** @type {(reading: Reading, values: Values) => Promise<any>} */
const read = ({ topic, filter }, values) => ask(withQuery(recordsPath(topic), { ...filter, decode: 1, markers: 1, ...values }));

/**
 * The span grows while the node is quick, and a step that it cannot finish is repeated with less.
 * @type {(reading: Reading, limit: number) => Promise<any>}
 */
async function stepBackward(reading, limit) {
  const beganMs = performance.now();
  const answer = await read(reading, { from: reading.isSearch ? -reading.span : -limit, to: reading.cursor, limit });
  if (answer.more && reading.span > SPAN_LEAST) {
    reading.span = Math.max(Math.floor(reading.span / 4), SPAN_LEAST);
    return stepBackward(reading, limit);
  }
  if (reading.isSearch && performance.now() - beganMs < SCAN_MS / 2) reading.span = Math.min(reading.span * 2, SPAN_MOST);
  return { ...answer, cursor: answer.previous, remaining: answer.older, records: answer.records.reverse() };
}

/** @type {(reading: Reading, limit: number) => Promise<any>} */
async function stepForward(reading, limit) {
  const answer = await read(reading, { from: reading.cursor, limit, scan_ms: reading.isSearch && SCAN_MS });
  return { ...answer, cursor: answer.next };
}

/** A topic that is faster than the page is followed in leaps. @type {(reading: Reading) => Promise<any>} */
async function stepLive(reading) {
  const answer = await read(reading, { from: reading.cursor ?? -PAGE_RECORDS, limit: 4 * PAGE_RECORDS, scan_ms: SCAN_MS });
  const leaps = answer.remaining > SPAN_LEAST;
  reading.skipped += leaps ? answer.remaining : 0;
  return { ...answer, cursor: leaps ? 'latest' : answer.next };
}

/** @type {(reading: Reading, answer: any) => void} */
function takeAnswer(reading, answer) {
  const { list, records, isLive } = reading;
  set(reading, { cursor: answer.cursor, left: answer.remaining, scanned: reading.scanned + answer.covered });
  for (const warning of answer.warnings) reading.warnings.add(warning);
  for (const record of answer.records) {
    records.push(record);
    list[isLive ? 'prepend' : 'append'](recordView(reading.topic, record));
  }
  for (; records.length > SHOWN_MAX; records.shift()) (isLive ? list.lastChild : list.firstChild)?.remove();
}

/** @type {(reading: Reading, isRunning: boolean) => string} */
function statusWords({ records, scanned, left, skipped, isSearch, isLive, isBackward }, isRunning) {
  const markers = records.filter((record) => record.marker).length;
  const found = counted(records.length - markers, 'record') + (markers ? ` and ${counted(markers, 'marker')}` : '');
  if (isLive)
    return `${isRunning ? 'Following' : 'Stopped'}: ${found}, the newest first${skipped ? `; about ${count(skipped)} left out` : ''}.`;
  if (isSearch) return `${found} found among ${counted(scanned, 'offset')}${left > 0 ? `; ${count(left)} not searched yet` : ''}.`;
  if (isRunning) return 'Reading…';
  return records.length > 0 ? `${found}, the ${isBackward ? 'newest' : 'oldest'} first.` : 'No records here.';
}

/** @type {(reading: Reading) => void} */
function download({ topic, records }) {
  const href = URL.createObjectURL(new Blob(records.map((record) => `${JSON.stringify(record)}\n`)));
  set(el('a'), { href, download: `${topic}.jsonl` }).click();
  URL.revokeObjectURL(href);
}

/** @type {(reading: Reading, isRunning: boolean, error?: unknown) => void} */
function showState(reading, isRunning, error) {
  const { scanned, left, isSearch, isLive, isBackward, controls, footer } = reading;
  const hadFocus = [controls, footer].some((part) => part.contains(document.activeElement));
  const stop = () => showState(set(reading, { turn: reading.turn + 1 }), false);
  const next = isLive ? 'Follow on' : isSearch ? 'Search on' : isBackward ? 'Older records' : 'Newer records';
  const goOn = !isRunning && (left > 0 || isLive) && button(next, () => run(reading));
  const progress = isRunning && isSearch && !isLive && set(el('progress'), scanned > 0 && { max: scanned + left, value: scanned });
  const troubles = [...reading.warnings].map((text) => notice('warning', sentence(text)));
  fill(
    reading.status,
    el('p.soft', error ? 'Reading has stopped.' : statusWords(reading, isRunning), progress),
    Boolean(error) && notice('critical', messageOf(error)),
    troubles,
  );
  if (isRunning && controls.dataset.state === 'running') return; // the button to stop must not be replaced while it is pressed
  controls.dataset.state = isRunning ? 'running' : 'idle';
  const save = reading.records.length > 0 && button('Download', () => download(reading));
  fill(controls, isRunning ? (isSearch || isLive) && button('Stop', stop) : [(isSearch || isLive) && goOn, save]);
  fill(footer, !isSearch && !isLive && goOn);
  if (hadFocus) (footer.querySelector('button') ?? controls.querySelector('button') ?? reading.status).focus({ preventScroll: true });
}

/** Reads until it has another page of records, the end, or is stopped. @type {(reading: Reading) => Promise<void>} */
async function run(reading) {
  const turn = ++reading.turn;
  const isWanted = () => reading.turn === turn && reading.list.isConnected;
  const step = reading.isLive ? stepLive : reading.isBackward ? stepBackward : stepForward;
  showState(reading, true);
  try {
    for (let missing = PAGE_RECORDS; ;) {
      const before = reading.cursor;
      const answer = await step(reading, missing);
      if (!isWanted()) return;
      takeAnswer(reading, answer);
      missing -= answer.records.length;
      if (!reading.isLive && (missing <= 0 || reading.left === 0 || reading.cursor === before)) return showState(reading, false);
      showState(reading, true);
      while (reading.isLive && isWanted()) {
        await new Promise((resolve) => setTimeout(resolve, LIVE_EVERY_MS));
        if (!document.hidden) break;
      }
      if (!isWanted()) return;
    }
  } catch (error) {
    if (isWanted()) showState(reading, false, error);
  }
}

/** @type {(topic: string, place: HTMLElement) => void} */
function beginReading(topic, place) {
  const { start = '', offset = '0', time = '', partition, search, in: where } = currentAddress().values;
  const filter = where === 'exact' ? { partition, key: search } : { partition, search, in: search && where };
  const cursor = { oldest: 'earliest', offset, time }[start] ?? null;
  const [list, controls, footer] = [el('div'), el('div.buttons'), el('div.row')];
  const status = set(el('div'), { role: 'status', tabIndex: -1 });
  const kind = { isSearch: Boolean(search), isLive: start === 'live', isBackward: cursor === null };
  const progress = { cursor, span: SPAN_LEAST, scanned: 0, left: 0, skipped: 0, records: [], warnings: new Set(), turn: 0 };
  const head = el(
    'div.line.head.soft',
    ['Time and place', 'Key', 'Value'].map((title) => el('small', title)),
  );
  fill(place, el('div.heading', status, controls), el('div.card.sheet.records', head, list), footer);
  run({ topic, filter, ...kind, ...progress, list, status, controls, footer });
}

/** The address has the time in UTC, so that a link means the same everywhere. @type {(onSubmit: () => void) => HTMLElement} */
function searchForm(onSubmit) {
  const { values } = currentAddress();
  const form = set(document.createElement('form'), { className: 'row' });
  const start = select('start', STARTS, values.start);
  const localTime = new Date(Date.parse(values.time) || Date.now() - 3600_000).toLocaleString('sv').replace(' ', 'T');
  const starts = fieldsByChoice(start, {
    offset: field('Offset', input('offset', { type: 'number', min: '0', value: values.offset ?? '0', required: true })),
    time: field('Your local time', input('time', { type: 'datetime-local', step: '1', value: localTime, required: true })),
  });
  const partition = input('partition', { type: 'number', min: '0', placeholder: 'all', value: values.partition ?? '' });
  const search = input('search', { type: 'search', value: values.search ?? '', placeholder: 'text, case matters' });
  const where = select('in', PLACES, values.in);
  fill(form, field('Start', start), starts, field('Partition', partition), field('Search', search), field('Where', where));
  form.append(el('button.primary', 'Show'));
  form.onsubmit = (event) => {
    event.preventDefault();
    const { time, ...others } = valuesOf(form);
    changeAddress({ offset: null, ...others, time: time && new Date(time).toISOString() });
    onSubmit();
  };
  return form;
}

/** The event "changed" on the element makes it read again. @type {(topic: string) => HTMLElement} */
export function recordBrowser(topic) {
  if (session.refused.read) return refusalNotice(session.refused.read);
  const place = el('div');
  const begin = () => beginReading(topic, place);
  const browser = el('div.browser', searchForm(begin), place);
  browser.addEventListener('changed', () => currentAddress().values.start !== 'live' && begin());
  begin();
  return browser;
}
