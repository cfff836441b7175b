// Transactional ids, one transaction, and the transactions that hang.
import { link, tabs, withQuery } from './address.js';
import { post } from './api.js';
import { age, duration, moment } from './format.js';
import { openDialog } from './forms.js';
import { live } from './live.js';
import { anchor, badge, el, tile } from './parts.js';
import { actionButton } from './rights.js';
import { filterField, table } from './table.js';

/** @typedef {import('./parts.js').Page} Page */
/** @typedef {import('./table.js').Column} Column */

const EVERY_MS = 5000;
const HANGING_EVERY_MS = 60000; // it asks every partition for its producers
/** @type {Record<string, string>} */
const TONES = { Ongoing: 'warning', PrepareCommit: 'warning', PrepareAbort: 'warning', CompleteCommit: 'good' };

/** @type {(row: {state: string}) => HTMLElement} */
const stateBadge = ({ state }) => badge(TONES[state] ?? 'plain', state.replace(/(?<=.)[A-Z]/g, ' $&').toLowerCase());
/** @type {(topic: string, partition: number | string) => HTMLElement} */
const partitionLink = (topic, partition) => link('topics', topic, { tab: 'partitions', marked: partition }, `${topic}-${partition}`);

/** @type {(row: {topic: string, partition: number, start_offset: number}) => HTMLElement} */
function abortButton({ topic: name, partition, start_offset: start }) {
  const run = () => post('commands/txn/abort', { name, partition, 'start-offset': start }).then(() => 'The transaction is aborted.');
  const text = `Its records in ${name}-${partition}, from offset ${start} on, never reach consumers that read only committed records.`;
  const open = () => openDialog({ title: 'Abort this transaction', submit: 'Abort it', destroys: true, text, run });
  return actionButton('Abort', open, { rights: [{ operation: 'Alter', orOnCluster: 'ClusterAction' }] });
}

/** @type {Column[]} */
const COLUMNS = [
  ['Transactional id', (row) => link('transactions', row.transactional_id), 'name', (row) => row.transactional_id],
  ['State', stateBadge, 'text', (row) => row.state],
  ['Producer id', (row) => row.producer_id, 'number'],
  ['Coordinator', (row) => row.coordinator, 'number'],
];
/** @type {Column[]} */
const HANGING_COLUMNS = [
  ['Partition', (row) => partitionLink(row.topic, row.partition), 'name'],
  ['Producer id', (row) => row.producer_id, 'number'],
  ['Start offset', (row) => row.start_offset, 'number'],
  ['Silent for', (row) => duration(row.minutes * 60), 'number', (row) => row.minutes],
  ['', abortButton, 'actions'],
];

/** @type {() => Page} */
export function transactionsPage() {
  const all = { empty: 'There is no transactional id that you may see.', textOf: (/** @type {any} */ row) => row.transactional_id };
  const hanging = { empty: 'No transaction has been open for 15 minutes without a coordinator that knows it.' };
  const content = tabs({
    All: () => [
      el('div.row', filterField('Filter by id')),
      live('commands/txn/list', EVERY_MS, ({ output }) => table(COLUMNS, output, all)),
    ],
    Hanging: () => live('commands/txn/hanging', HANGING_EVERY_MS, ({ output }) => table(HANGING_COLUMNS, output, hanging)),
  });
  return { title: 'Transactions', content };
}

/** @type {(name: string) => Page} */
export function transactionPage(name) {
  /** @type {Column[]} */
  const columns = [['Partition', (text) => partitionLink(text.replace(/-\d+$/, ''), text.replace(/^.*-/, '')), 'name']];
  const content = live(withQuery('commands/txn/describe', { name }), EVERY_MS, ({ output: [row] }) => [
    el(
      'div.tiles',
      tile('State', stateBadge(row)),
      tile('Began', moment(row.start_time_ms)),
      tile('Open for', /^(Ongoing|Prepare)/.test(row.state) ? age(row.duration_ms) : null),
      tile('Timeout', age(row.timeout_ms)),
      tile('Producer id, epoch', `${row.producer_id}, ${row.producer_epoch}`),
    ),
    table(columns, row.partitions, { empty: 'No partition is in an open transaction.' }),
  ]);
  const run = () => post('commands/txn/terminate', { name }).then(() => 'The transaction is ended, and its producer is fenced.');
  const text = 'An open transaction is aborted. Its producer is fenced, and has to start again.';
  const open = () => openDialog({ title: `Terminate ${name}`, submit: 'Terminate it', destroys: true, text, run });
  const actions = actionButton('Terminate', open); // brokers tell no rights on a transactional id
  return { title: name, parent: anchor('#transactions', 'Transactions'), actions, content };
}
