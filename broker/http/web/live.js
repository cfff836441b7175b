// Parts of a page that show an answer of the node and keep it fresh. A tab that nobody looks at costs the cluster nothing.
import { hrefOf } from './address.js';
import { ask, messageOf, Refusal, session } from './api.js';
import { sentence } from './format.js';
import { anchor, el, find, notice, patch } from './parts.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {{path: string, everyMs: number, render: (answer: any) => Child}} Source */
/** @typedef {Source & {element: HTMLElement, answer?: any, error?: unknown, dueMs: number, isAsking: boolean}} Region */

const TICK_MS = 250;
const WORK_SHARE = 5; // a slow answer is asked for less often, so that a page keeps a worker busy a fifth of the time at most

/** @type {Set<Region>} */
const regions = new Set();

/** @type {(text: string) => HTMLElement} */
export function refusalNotice(text) {
  const mayLogIn = session.login !== 'off' && !session.user;
  const words = mayLogIn ? [anchor(hrefOf('login', null, { next: location.hash }), 'Log in'), ' to do this.'] : sentence(text);
  return notice('plain', words);
}

/** @type {(error: unknown) => HTMLElement} */
function errorNotice(error) {
  const status = error instanceof Refusal ? error.status : 0;
  if (status === 403) return refusalNotice(messageOf(error));
  const element = notice(status === 404 ? 'plain' : 'critical', messageOf(error));
  element.role = 'alert';
  return element;
}

/** @type {(region: Region) => void} */
function draw({ element, answer, error, render }) {
  if (!answer && !error) return;
  element.ariaBusy = null;
  try {
    patch(element, el('div', Boolean(error) && errorNotice(error)), el(error ? 'div.stale' : 'div', answer && render(answer)));
  } catch (failure) {
    patch(element, errorNotice(new Error('The page cannot show the answer of the node. Load it again.')));
    throw failure;
  }
}

/** @type {(region: Region) => Promise<void>} */
async function load(region) {
  const beganMs = performance.now();
  region.isAsking = true;
  region.dueMs = Infinity;
  try {
    region.answer = { ...(await ask(region.path)), receivedMs: performance.now() };
    region.error = undefined;
    find('#updated').textContent = `As of ${new Date().toLocaleTimeString()}`;
  } catch (error) {
    region.error = error;
    if (error instanceof Refusal && (error.status === 403 || error.status === 404)) region.answer = undefined;
  }
  const nowMs = performance.now();
  const isRefused = region.error instanceof Refusal && region.error.status === 403; // each try would be a line in the audit log
  region.isAsking = false;
  if (!isRefused) region.dueMs = Math.min(region.dueMs, nowMs + Math.max(region.everyMs, (nowMs - beganMs) * (WORK_SHARE - 1)));
  if (region.element.isConnected) draw(region);
}

/** @type {(path: string, everyMs: number, render: Source['render']) => HTMLElement} */
export function live(path, everyMs, render) {
  const element = el('div', el('p.soft', 'Asking the cluster…'));
  const region = { path, everyMs, render, element, dueMs: 0, isAsking: false };
  element.ariaBusy = 'true';
  regions.add(region);
  load(region);
  return element;
}

/** Renders the last answers again, after the address has changed. */
export const redraw = () => regions.forEach(draw);

/** Asks again at once, after a change. */
export const reload = () => regions.forEach((region) => (region.dueMs = 0));

setInterval(() => {
  const isWatched = find('#live').checked && !document.hidden;
  for (const region of regions) {
    if (!region.element.isConnected) regions.delete(region);
    else if (!region.isAsking && (region.dueMs === 0 || (isWatched && region.dueMs <= performance.now()))) load(region);
  }
}, TICK_MS);
