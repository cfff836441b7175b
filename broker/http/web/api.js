// Requests to the node, and the session. The token is kept by origin, and the node wants it together with its cookie (web_sessions.h).
import { queryOf, withQuery } from './address.js';
import { sentence } from './format.js';

/** @typedef {'details' | 'read' | 'write' | 'change'} Need */

const PATIENCE_MS = 40000; // longer than a node works on a request
const TOKEN_KEY = `skiff token ${location.pathname}`;

/**
 * @type {{login: string, login_refusal: string | null, metrics: boolean, user: string | null, refused: Partial<Record<Need, string>>,
 *   hasEnded?: boolean}}
 */
export const session = { login: 'off', login_refusal: null, metrics: true, user: null, refused: {} };

export class Refusal extends Error {
  /** @param {string} message @param {number} status 0 without a response */
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

/** @type {(error: unknown) => string} */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

let wasUsed = true; // since the last request. Otherwise the next one is a poll, which does not keep the session from ending.
for (const type of ['pointerdown', 'keydown', 'wheel', 'hashchange']) addEventListener(type, () => (wasUsed = true), { capture: true });

/** @type {(path: string, options?: RequestInit) => Promise<any>} */
export async function ask(path, options = {}) {
  const token = localStorage.getItem(TOKEN_KEY);
  const headers = { 'X-Skiff-Token': token ?? 'none', ...(!wasUsed && { 'X-Skiff-Poll': '1' }) };
  wasUsed = false;
  let response, answer;
  try {
    response = await fetch(path, { ...options, headers, signal: AbortSignal.timeout(PATIENCE_MS) });
    answer = await response.json();
  } catch {
    const advice = options.method === 'POST' ? 'It may or may not have done what you asked.' : 'Any other node shows the same cluster.';
    throw new Refusal(`This node does not answer. ${advice}`, 0);
  }
  if (response.status === 401 && path !== 'session' && token === localStorage.getItem(TOKEN_KEY)) {
    localStorage.removeItem(TOKEN_KEY);
    dispatchEvent(new Event('sessionend'));
  }
  if (response.ok) return answer;
  const name = new URLSearchParams(path.split('?')[1]).get('name'); // keeps its small letter at the start of a message
  throw new Refusal(name && answer.error.startsWith(name) ? answer.error : sentence(answer.error), response.status);
}

/** Sends a change. Only the name goes into the URL. @type {(path: string, values: import('./address.js').Values) => Promise<any>} */
export const post = (path, { name, ...values }) => ask(withQuery(path, { name }), { method: 'POST', body: queryOf(values) });

/** @type {(answer: any) => void} */
function takeSession({ token, ...described }) {
  const { user } = described;
  session.hasEnded = !user && (session.hasEnded || localStorage.getItem(TOKEN_KEY) !== null);
  Object.assign(session, described);
  if (token) localStorage.setItem(TOKEN_KEY, token);
  if (!user) localStorage.removeItem(TOKEN_KEY);
}

export const loadSession = async () => takeSession(await ask('session'));
/** @type {(user: string, password: string) => Promise<void>} */
export const logIn = async (user, password) => takeSession(await post('session', { user, password }));

export async function logOut() {
  takeSession(await ask('session', { method: 'DELETE' }));
  session.hasEnded = false;
}
