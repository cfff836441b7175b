// Requests to the node, and the session. The token is kept by origin, and the node wants it together with its cookie (web_sessions.h).
import { queryOf, withQuery } from './address.js';
import { sentence } from './format.js';

/** @typedef {'details' | 'read' | 'write' | 'change'} Need */

const PATIENCE_MS = 40000; // longer than a node works on a request
const OIDC_KEY = 'skiff login';
const TOKEN_KEY = `skiff token ${location.pathname}`;

/**
 * @type {{login: string, login_refusal: string | null, methods: string[], metrics: boolean, user: string | null,
 *   refused: Partial<Record<Need, string>>, hasEnded?: boolean}}
 */
export const session = { login: 'off', login_refusal: null, methods: [], metrics: true, user: null, refused: {} };

export class Refusal extends Error {
  /** @param {string} message @param {number} status 0 without a response @param {any} answer its JSON */
  constructor(message, status, answer = {}) {
    super(message);
    this.status = status;
    this.answer = answer;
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
  throw new Refusal(name && answer.error.startsWith(name) ? answer.error : sentence(answer.error), response.status, answer);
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
/** @type {(values: Record<string, string>) => Promise<void>} */
export const logIn = async (values) => takeSession(await post('session', values));

const redirectUri = () => location.origin + location.pathname;

/** Leaves for the issuer's login page. `next` is the view to come back to. @type {(next: string) => Promise<void>} */
export async function beginOidcLogin(next) {
  const { url, state, verifier } = await post('session/oidc', { redirect_uri: redirectUri() });
  sessionStorage.setItem(OIDC_KEY, JSON.stringify({ state, verifier, next }));
  location.assign(url);
}

/** Does nothing unless the issuer has sent the browser back. The state shows that this tab has begun the login, and not another site. */
export async function finishOidcLogin() {
  const { code, state, error, error_description: why } = Object.fromEntries(new URLSearchParams(location.search));
  if (!state) return;
  const begun = JSON.parse(sessionStorage.getItem(OIDC_KEY) ?? '{}');
  sessionStorage.removeItem(OIDC_KEY);
  history.replaceState(null, '', location.pathname + (begun.next ?? ''));
  if (state !== begun.state) throw new Refusal('This login was not begun in this tab.', 0);
  if (!code) throw new Refusal(`The issuer has refused the login: ${why ?? error}`, 0);
  await logIn({ method: 'oidc', code, verifier: begun.verifier, redirect_uri: redirectUri() });
}

export async function logOut() {
  takeSession(await ask('session', { method: 'DELETE' }));
  session.hasEnded = false;
}
