// Browses, searches and follows the records of a topic. A search is a series of short requests, so it has progress and can stop.
import { changeAddress, currentAddress, topicPath, withQuery } from './address.js';
import { ask, messageOf, Refusal, session } from './api.js';
import { count, counted, sentence } from './format.js';
import { parsePaths, pathText } from './json_text.js';
import { refusalNotice } from './live.js';
import { button, el, fill, notice, set } from './parts.js';
import { download } from './record_export.js';
import { decodersOf, filterOf, searchForm, showSearchError } from './record_search.js';
import { fitColumns, listHead, recordView } from './record_view.js';

/** @typedef {import('./address.js').Values} Values */
/**
 * One query, from its first request until another replaces it. `searched` counts records; `covered` and `left` count offsets.
 * `unseenField` is null once some record has had the fields that the filter names. `unread` lists the partitions that the last request
 * could not read, and `troubles` says why.
 * @typedef {{view: import('./record_view.js').View, filter: Values, isSearch: boolean, isBackward: boolean, isLive: boolean,
 *            cursor: string | null, found: number, searched: number, covered: number, left: number, skipped: number,
 *            rows: {record: any, element: HTMLElement, redraw: () => void}[], warnings: Set<string>, unseenField?: string | null,
 *            unread: number[], troubles: string[], turn: number, form: HTMLElement, list: HTMLElement, status: HTMLElement,
 *            notes: HTMLElement, controls: HTMLElement, footer: HTMLElement}} Reading
 */

const PAGE_RECORDS = 25;
const SHOWN_MAX = 500;
const SCAN_MS = 1000;
const LIVE_EVERY_MS = 1000;
const LIVE_BEHIND_MAX = 1000; // offsets
const WARNINGS_MAX = 10;

/** @type {(reading: Reading, values: Values) => Promise<any>} */
const read = ({ view, filter }, values) =>
  ask(withQuery(topicPath(view.topic, 'records'), { ...filter, ...view.decoders, defaults: 1, markers: 1, ...values }));

/** @type {(reading: Reading, limit: number) => Promise<any>} */
async function stepBackward(reading, limit) {
  const answer = await read(reading, { backward: 1, to: reading.cursor, limit, scan_ms: reading.isSearch && SCAN_MS });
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
  const leaps = answer.remaining > LIVE_BEHIND_MAX;
  reading.skipped += leaps ? answer.remaining : 0;
  return { ...answer, cursor: leaps ? 'latest' : answer.next };
}

/** @type {(reading: Reading, answer: any) => void} */
function takeAnswer(reading, answer) {
  const { list, rows, isLive, warnings } = reading;
  set(reading, { cursor: answer.cursor, left: answer.remaining, found: reading.found + answer.records.length });
  reading.covered += answer.covered;
  reading.searched += answer.covered_records;
  if (answer.scanned > 0 && reading.unseenField !== null) reading.unseenField = answer.unseen_field ?? null;
  const unchecked = answer.unchecked ? [`some records could not be checked, so they may be missing here: ${answer.unchecked}`] : [];
  if (answer.advice) unchecked.push(answer.advice);
  /** @type {(warning: string) => boolean} */
  const mayPass = (warning) => answer.unread.includes(Number(warning.match(/^partition (\d+):/)?.[1]));
  set(reading, { unread: answer.unread, troubles: answer.warnings.filter(mayPass).slice(0, WARNINGS_MAX).map(sentence) });
  for (const each of [...answer.warnings, ...unchecked]) if (!mayPass(each) && warnings.size < WARNINGS_MAX) warnings.add(sentence(each));
  for (const record of answer.records) {
    const row = { record, ...recordView(reading.view, record) };
    rows.push(row);
    list[isLive ? 'prepend' : 'append'](row.element);
  }
  while (rows.length > SHOWN_MAX) rows.shift()?.element.remove();
  if (answer.records.length > 0) fitColumns(list);
}

/** What is left is known only in offsets, and markers and compaction take some of those. @type {(reading: Reading) => string} */
function searchWords({ found, searched, left, rows, unread }) {
  const partitions = unread.length > 0 && counted(unread.length, 'partition');
  const rest = [left > 0 && `up to ${partitions ? counted(left, 'record') : count(left)}`, partitions].filter(Boolean).join(' and ');
  const shown = found > rows.length ? ` The last ${rows.length} are shown.` : '';
  return `${counted(found, 'record')} found among ${count(searched)}${rest && `; ${rest} not searched yet`}.${shown}`;
}

/** @type {(reading: Reading, isRunning: boolean) => string} */
function statusWords(reading, isRunning) {
  const { rows, skipped, isSearch, isLive, isBackward } = reading;
  const markers = rows.filter(({ record }) => record.marker).length;
  const found = counted(rows.length - markers, 'record') + (markers ? ` and ${counted(markers, 'marker')}` : '');
  if (isLive)
    return `${isRunning ? 'Following' : 'Stopped'}: ${found}, the newest first${skipped ? `; up to ${count(skipped)} left out` : ''}.`;
  if (isSearch && reading.left === Infinity) return isRunning ? 'Searching…' : 'Nothing is searched yet.';
  if (isSearch) return searchWords(reading);
  if (isRunning) return 'Reading…';
  const none = reading.unread.length > 0 ? 'No records in the partitions that could be read.' : 'No records here.';
  return rows.length > 0 ? `${found}, the ${isBackward ? 'newest' : 'oldest'} first.` : none;
}

/** @type {(reading: Reading) => HTMLElement} */
function downloadButton(reading) {
  const outcome = el('div');
  const save = button('Download', async () => {
    const records = reading.rows.map(({ record }) => record);
    if (save.ariaBusy) return;
    save.ariaBusy = 'true';
    try {
      const notes = await download(reading.view, reading.isBackward ? records.reverse() : records);
      fill(outcome, notes.length > 0 && notice('warning', notes.slice(0, WARNINGS_MAX).join('\n')));
    } catch (error) {
      fill(outcome, notice('critical', messageOf(error)));
    }
    save.ariaBusy = null;
    reading.notes.append(outcome);
  });
  return save;
}

/** @type {(reading: Reading, isRunning: boolean, error?: unknown) => void} */
function showState(reading, isRunning, error) {
  const { covered, left, isSearch, isLive, isBackward, controls, footer, unseenField } = reading;
  const hadFocus = [controls, footer].some((part) => part.contains(document.activeElement));
  const stop = () => showState(set(reading, { turn: reading.turn + 1 }), false);
  const next = isLive ? 'Follow on' : isSearch ? 'Search on' : isBackward ? 'Older records' : 'Newer records';
  const goOn = () => !isRunning && (left > 0 || reading.unread.length > 0 || isLive) && button(next, () => run(reading));
  const progress = isRunning && isSearch && !isLive && set(el('progress'), covered > 0 && { max: covered + left, value: covered });
  const hasNumbers = isSearch && !isLive && covered > 0;
  fill(reading.status, el('p.soft', error && !hasNumbers ? 'Reading has stopped.' : statusWords(reading, isRunning), progress));
  fill(
    reading.notes,
    Boolean(error) && notice('critical', messageOf(error)),
    !isRunning && unseenField && notice('plain', 'None of these records has ', el('code', unseenField), '. Is it spelled right?'),
    [...reading.troubles, ...reading.warnings].map((text) => notice('warning', text)),
  );
  if (isRunning && controls.dataset.state === 'running') return; // the button to stop must not be replaced while it is pressed
  controls.dataset.state = isRunning ? 'running' : 'idle';
  const save = reading.rows.length > 0 && downloadButton(reading);
  fill(controls, isRunning ? (isSearch || isLive) && button('Stop', stop) : [(isSearch || isLive) && goOn(), save]);
  fill(footer, !isLive && reading.rows.length >= (isSearch ? PAGE_RECORDS : 0) && goOn());
  if (hadFocus) (footer.querySelector('button') ?? controls.querySelector('button') ?? reading.status).focus({ preventScroll: true });
}

/** @type {(reading: Reading, error: unknown) => void} */
function showFailure(reading, error) {
  if (!(error instanceof Refusal && error.answer.parameter === 'search')) return showState(reading, false, error);
  showSearchError(reading.form, error.message, error.answer.at);
  fill(reading.status);
  fill(reading.controls);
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
    if (isWanted()) showFailure(reading, error);
  }
}

/** A link may have anything. The form says what is wrong with it when it is sent. @type {() => import('./json_text.js').Path[]} */
function columnsOfAddress() {
  try {
    return parsePaths(currentAddress().values.columns?.trim() ?? '');
  } catch {
    return [];
  }
}

/** Returns what draws the list again with the columns of the address. @type {(reading: Reading, head: HTMLElement) => () => void} */
const columnDrawer = (reading, head) => () => {
  reading.view.columns = columnsOfAddress();
  fill(head, listHead(reading.view));
  for (const { redraw } of reading.rows) redraw();
  fitColumns(reading.list);
};

/** @type {(topic: string, form: HTMLFormElement, place: HTMLElement) => () => void} */
function beginReading(topic, form, place) {
  const { values } = currentAddress();
  const { start = '', offset = '0', time = '', search } = values;
  const cursor = { oldest: 'earliest', offset, time }[start] ?? null;
  const [head, list, controls, footer] = [el('div.line.head.soft'), el('div.list'), el('div.buttons'), el('div.row')];
  const [status, notes] = [set(el('div'), { role: 'status', tabIndex: -1 }), set(el('div'), { role: 'status' })];
  /** @type {(path: import('./json_text.js').Path) => void} */
  function addColumn(path) {
    const columns = [...new Set([...view.columns, path].map(pathText))].join(', ');
    changeAddress({ columns });
    set(form.elements.namedItem('columns') ?? {}, { value: columns });
    drawColumns();
  }
  /** @type {import('./record_view.js').View} */
  const view = { topic, decoders: decodersOf(values), columns: [], addColumn };
  const kind = { isSearch: Boolean(search), isLive: start === 'live', isBackward: cursor === null && start !== 'live' };
  const progress = { cursor, found: 0, searched: 0, covered: 0, left: search ? Infinity : 0, skipped: 0, warnings: new Set(), turn: 0 };
  const elements = { form, list, status, notes, controls, footer };
  const reading = { view, filter: filterOf(values), ...kind, ...progress, rows: [], unread: [], troubles: [], ...elements };
  const drawColumns = columnDrawer(reading, head);
  fill(place, el('div.heading.outcome', status, controls), notes, el('div.card.sheet.records', head, list), footer);
  drawColumns();
  run(reading);
  return drawColumns;
}

/** The event "changed" on the element makes it read again. @type {(topic: string) => HTMLElement} */
export function recordBrowser(topic) {
  if (session.refused.read) return refusalNotice(session.refused.read);
  const place = el('div');
  let [shown, drawColumns] = [currentAddress().values, () => {}];
  const begin = () => (drawColumns = beginReading(topic, form, place));
  // Other columns alone do not throw away what a long search has found.
  const form = searchForm(() => {
    const [before, now] = [shown, (shown = currentAddress().values)];
    const changed = Object.keys({ ...before, ...now }).filter((name) => before[name] !== now[name]);
    (changed.join() === 'columns' ? drawColumns : begin)();
  });
  const browser = el('div.browser', form, place);
  browser.addEventListener('changed', () => currentAddress().values.start !== 'live' && begin());
  begin();
  return browser;
}
