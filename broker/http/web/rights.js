// Buttons that say so if the user may not use them. While the brokers have not told, a button is offered, and they refuse what they must.
import { withQuery } from './address.js';
import { ask, session } from './api.js';
import { sentence } from './format.js';
import { openRefusal } from './forms.js';
import { button } from './parts.js';

/**
 * An operation of Kafka's ACLs on a topic, a group or else the cluster. `orOnCluster` is one on the cluster that does as well.
 * @typedef {{operation: string, topic?: string, group?: string, orOnCluster?: string}} Right
 */
/** `need` is what a visitor without a login must be allowed. @typedef {{need?: import('./api.js').Need, rights?: Right[]}} Demand */

const REQUEST_TOPICS = 50;
/** The denied operations by "RESOURCE:NAME". It is null until they are asked for. @type {Map<string, string[] | null>} */
let denied = new Map();
/** @type {Promise<void>} */
let loading = Promise.resolve();

/** @type {(right: Right) => string} */
const keyOf = ({ topic, group }) => (topic !== undefined ? `topic:${topic}` : group !== undefined ? `group:${group}` : 'cluster:');

/** @type {(operation: string) => Demand} */
export const onCluster = (operation) => ({ rights: [{ operation }] });
/** @type {(operation: string, topic: string) => Demand} */
export const onTopic = (operation, topic) => ({ rights: [{ operation, topic }] });

/** @type {(right: Right) => boolean} */
const isDenied = (right) =>
  Boolean(denied.get(keyOf(right))?.includes(right.operation)) && (!right.orOnCluster || isDenied({ operation: right.orOnCluster }));

/** @type {(demand: Demand) => string | undefined} */
function refusalOf({ need = 'change', rights = [] }) {
  const right = rights.find(isDenied);
  if (session.refused[need] || !right) return session.refused[need];
  const [resource, name] = keyOf(right).split(/:(.*)/s);
  const user = session.user ? `User:${session.user}` : 'A visitor without a login';
  return `${user} may not do this: it needs ${right.operation} on the ${resource}${name && ` ${name}`}`;
}

/** @type {(element: HTMLElement) => void} */
function markButton(element) {
  const refusal = refusalOf(JSON.parse(element.dataset.demand ?? '{}'));
  element.ariaDisabled = refusal ? 'true' : null;
  if (refusal) element.title = sentence(refusal);
  else element.removeAttribute('title');
}

/** Asks for what the page's buttons have wanted to know since the last time. */
async function loadRights() {
  const known = denied;
  const keys = [...known.keys()].filter((key) => !known.get(key)).slice(0, REQUEST_TOPICS);
  /** @type {(resource: string) => string[]} */
  const namesOf = (resource) => keys.filter((key) => key.startsWith(resource)).map((key) => key.slice(resource.length));
  if (keys.length === 0) return;
  for (const key of keys) known.set(key, []);
  const answer = await ask(withQuery('rights', { topic: namesOf('topic:'), group: namesOf('group:')[0] })).catch(() => ({ denied: [] }));
  known.set('cluster:', []); // each answer tells of the cluster, too
  for (const { resource, name, operations } of answer.denied) known.set(`${resource}:${name ?? ''}`, operations);
  document.querySelectorAll('button[data-demand]').forEach((element) => markButton(/** @type {HTMLElement} */ (element)));
}

/** @type {(demand: Demand) => void} */
function askForRights({ need = 'change', rights = [] }) {
  if (session.refused[need] || session.refused.details) return;
  for (const key of rights.map(keyOf).filter((each) => !denied.has(each))) {
    denied.set(key, null);
    loading = loading.then(loadRights);
  }
}

/**
 * Why the user may not do this, if the brokers tell. A right may have been granted since they last denied it, so they are asked again.
 * @type {(demand: Demand) => Promise<string | undefined>}
 */
export async function findRefusal(demand) {
  for (const right of demand.rights?.filter(isDenied) ?? []) denied.delete(keyOf(right));
  askForRights(demand);
  await loading;
  return refusalOf(demand);
}

/** For a new page, since ACLs and the user may have changed. */
export const forgetRights = () => void (denied = new Map());

/**
 * A button that may not be used stays within the keyboard's reach, and tells why.
 * @type {(title: string, onclick: () => void, demand?: Demand, kind?: string) => HTMLElement}
 */
export function actionButton(title, onclick, demand = {}, kind = 'plain') {
  async function press() {
    if (element.ariaBusy) return;
    element.ariaBusy = 'true';
    const refusal = refusalOf(demand) && (await findRefusal(demand));
    element.ariaBusy = null;
    if (refusal) openRefusal(title, refusal);
    else onclick();
  }
  const element = button(title, press, kind);
  element.dataset.demand = JSON.stringify(demand);
  askForRights(demand);
  markButton(element);
  return element;
}
