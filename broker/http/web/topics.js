// The list of topics, the deleted ones, and the page of one topic.
import { currentAddress, hrefOf, link, tabs } from './address.js';
import { post } from './api.js';
import { trafficCharts } from './charts.js';
import { count, createMeter, moment, perSecond, size } from './format.js';
import { confirmField, field, input, openDialog, select, textArea } from './forms.js';
import { groupsOfTopic } from './groups.js';
import { live } from './live.js';
import { anchor, badge, el, notice, patch, tile } from './parts.js';
import { recordBrowser } from './records.js';
import { actionButton, onTopic } from './rights.js';
import { openSendDialog } from './send.js';
import { keepRecords, settingsOf, settingsView, UNITS_HINT } from './settings.js';
import { filterField, gaps, table } from './table.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {import('./parts.js').Page} Page */
/** @typedef {import('./table.js').Column} Column */

const EVERY_MS = 5000;
const OWN_TOPICS = ['__consumer_offsets', '__transaction_state', '__share_group_state', '_schemas'];
const POLICIES = [
  ['', 'Default'],
  ['delete', 'Delete old records'],
  ['compact', 'Keep the last of each key'],
  ['compact,delete', 'Both'],
];

/** @type {(name: string, properties?: object) => HTMLElement} */
const countInput = (name, properties) => input(name, { type: 'number', min: '1', placeholder: 'default', ...properties });

// ---- changes ----

/**
 * Brokers do not tell who has Delete on the cluster. It comes with All there, and then so does Alter.
 * @type {(topic: string) => import('./rights.js').Right}
 */
const rightToDelete = (topic) => ({ operation: 'Delete', topic, orOnCluster: 'Alter' });

/** @type {(name: string) => Child} */
const ownTopicWarning = (name) => OWN_TOPICS.includes(name) && notice('critical', 'The cluster itself needs this topic.');

function openCreateDialog() {
  openDialog({
    title: 'Create a topic',
    submit: 'Create',
    fields: [
      field('Name', input('name', { required: true }), "Letters, digits, '.', '_' and '-'."),
      el('div.row', field('Partitions', countInput('partitions')), field('Replicas', countInput('replication-factor'))),
      el(
        'div.row',
        field('Cleanup', select('policy', POLICIES)),
        field('Keep records for', input('retention', { placeholder: 'default' }), 'With a unit, such as 12h or 7d; -1 is for ever.'),
      ),
      field('More settings', textArea('settings', { rows: 2 }), `NAME=VALUE, one on each line. ${UNITS_HINT}`),
    ],
    async run({ policy, retention, settings, deletes, ...values }) {
      const number = retention.trim();
      if (/^\+?[\d.]+$/.test(number)) throw new Error(`The time to keep records needs a unit, such as ${number}d or ${number}h.`);
      const name = values.name.trim();
      const argument = [policy && `cleanup.policy=${policy}`, retention && `retention.ms=${retention.trim()}`, ...settingsOf(settings)];
      await post('commands/topic/create', { ...values, name, argument, ...keepRecords(deletes) });
      location.hash = hrefOf('topics', name);
      return `The topic ${name} is created.`;
    },
  });
}

/** @type {(name: string) => void} */
function openGrowDialog(name) {
  openDialog({
    title: `Add partitions to ${name}`,
    submit: 'Add',
    text: 'Partitions cannot be removed again, and keys then go to other partitions than before.',
    fields: field('Partitions in all', countInput('partitions', { required: true, placeholder: '' })),
    run: ({ partitions }) => post('commands/topic/alter', { name, partitions }).then(() => `The topic has ${partitions} partitions.`),
  });
}

/** @type {(name: string, records?: number | null) => void} */
function openEmptyDialog(name, records) {
  openDialog({
    title: `Empty ${name}`,
    submit: 'Empty it',
    destroys: true,
    text: `Its records${records ? `, now at most ${count(records)} in all,` : ''} are deleted for good. Its settings and offsets stay.`,
    fields: [ownTopicWarning(name), field('Partitions', input('partition', { placeholder: 'all' }), 'Such as 0,2.'), confirmField(name)],
    async run({ partition }) {
      await post('commands/topic/empty', { name, partition });
      document.querySelector('.browser')?.dispatchEvent(new Event('changed'));
      return `The records of ${name} are deleted.`;
    },
  });
}

/** @type {(name: string, records?: number | null) => void} */
function openDeleteDialog(name, records) {
  openDialog({
    title: `Delete ${name}`,
    submit: 'Delete it',
    destroys: true,
    text: `The topic goes${records ? `, with up to ${count(records)} records` : ''}. It can be undeleted as long as the cluster keeps it.`,
    fields: [ownTopicWarning(name), confirmField(name)],
    async run() {
      await post('commands/topic/delete', { name });
      location.hash = hrefOf('topics', null, { tab: 'deleted' });
      return `The topic ${name} is deleted.`;
    },
  });
}

/** @type {(row: {topic: string, id: string}) => Child} */
function deletedActions({ topic: name, id }) {
  const undelete = () => post('commands/topic/undelete', { name, id }).then(() => `The topic ${name} is back.`);
  const purge = () => post('commands/topic/purge', { name, id }).then(() => `The topic ${name} is gone for good.`);
  const [back, gone] = [
    'It comes back with its records, settings and offsets.',
    'Its records are removed now, and cannot be brought back.',
  ];
  const openUndelete = () => openDialog({ title: `Undelete ${name}`, submit: 'Undelete it', text: back, run: undelete });
  const openPurge = () =>
    openDialog({ title: `Purge ${name}`, submit: 'Purge it', destroys: true, text: gone, fields: confirmField(name), run: purge });
  return [
    actionButton('Undelete', openUndelete, { rights: [rightToDelete(name), { operation: 'Create', topic: name, orOnCluster: 'Create' }] }),
    actionButton('Purge', openPurge, { rights: [rightToDelete(name)] }),
  ];
}

// ---- lists ----

/** @type {(topic: any) => HTMLElement} */
function topicState(topic) {
  if (topic.offline_partitions) return badge('critical', `${count(topic.offline_partitions)} offline`);
  if (topic.under_replicated_partitions) return badge('warning', `${count(topic.under_replicated_partitions)} out of sync`);
  return badge('good', 'in sync');
}

/** @type {(partition: {replicas: number[], in_sync: number[], end_offset: number | null}) => HTMLElement} */
function partitionState(partition) {
  const missing = partition.replicas.filter((id) => !partition.in_sync.includes(id));
  if (partition.end_offset === null) return badge('critical', 'offline');
  return missing.length > 0 ? badge('warning', `lacks node ${missing.join(', ')}`) : badge('good', 'in sync');
}

/** @type {Column[]} */
const TOPIC_COLUMNS = [
  ['Topic', (topic) => [link('topics', topic.name), topic.internal && el('small.soft', ' internal')], 'name', (topic) => topic.name],
  ['State', topicState, 'text', (topic) => (topic.offline_partitions ? 0 : topic.under_replicated_partitions ? 1 : 2)],
  ['Partitions', (topic) => count(topic.partition_count), 'number', (topic) => topic.partition_count],
  ['Replicas', (topic) => topic.replication_factor, 'number'],
  ['Offsets', (topic) => count(topic.records), 'number', (topic) => topic.records],
  ['Size', (topic) => size(topic.bytes), 'number', (topic) => topic.bytes],
  ['Records in', (topic) => perSecond(count(topic.rate)), 'number', (topic) => topic.rate],
];
/** @type {Column[]} */
const DELETED_COLUMNS = [
  ['Topic', (row) => row.topic, 'name', (row) => row.topic],
  ['Partitions', (row) => count(row.partitions), 'number'],
  ['Deleted', (row) => moment(row.deleted_ms), 'wide', (row) => row.deleted_ms],
  ['Kept until', (row) => moment(row.kept_until_ms), 'wide'],
  ['', deletedActions, 'actions'],
];
/** @type {Column[]} */
const PARTITION_COLUMNS = [
  ['Partition', (row) => row.partition, 'text', (row) => row.partition],
  ['State', partitionState, 'wide'],
  [
    'Leader',
    (row) => (row.leader === null ? null : anchor(hrefOf('nodes', row.leader), `Node ${row.leader}`)),
    'text',
    (row) => row.leader,
  ],
  ['Replicas', (row) => row.replicas.join(', '), 'wide'],
  ['Start offset', (row) => row.start_offset, 'number'],
  ['End offset', (row) => row.end_offset, 'number', (row) => row.end_offset],
  ['Size', (row) => (row.end_offset === null ? null : size(row.bytes)), 'number', (row) => row.bytes],
];

/** @type {() => Child} */
function topicList() {
  const meter = createMeter();
  return live('topics', EVERY_MS, (/** @type {{topics: any[], receivedMs: number, complete: boolean}} */ answer) => {
    const topics = answer.topics.map((topic) => ({ ...topic, rate: meter(topic.name, topic.records_written, answer.receivedMs) }));
    topics.sort((a, b) => a.internal - b.internal);
    return [gaps(answer), table(TOPIC_COLUMNS, topics, { empty: 'There is no topic that you may see.', textOf: (topic) => topic.name })];
  });
}

/** @type {() => Page} */
export function topicsPage() {
  const options = { empty: 'No deleted topic is kept.', textOf: (/** @type {{topic: string}} */ row) => row.topic };
  const deleted = () => live('commands/topic/deleted', EVERY_MS, ({ output }) => table(DELETED_COLUMNS, output, options));
  const filter = el('div.row', filterField('Filter by name'));
  const content = tabs({ Existing: () => [filter, topicList()], Deleted: () => [filter, deleted()] });
  return { title: 'Topics', actions: actionButton('Create a topic', openCreateDialog, {}, 'primary'), content };
}

/** @type {(name: string) => Page} */
export function topicPage(name) {
  const meter = createMeter();
  const partitions = el('div');
  /** @type {number | null} */
  let records = null;
  const summary = live(`topics/${encodeURIComponent(name)}`, EVERY_MS, (topic) => {
    const isMarked = (/** @type {{partition: number}} */ row) => String(row.partition) === currentAddress().values.marked;
    const isFirst = !partitions.hasChildNodes();
    records = topic.records;
    patch(partitions, gaps(topic), table(PARTITION_COLUMNS, topic.partitions, { isMarked }));
    if (isFirst) requestAnimationFrame(() => partitions.querySelector('.marked')?.scrollIntoView({ block: 'center' }));
    return el(
      'div.tiles.slim',
      tile('State', topicState(topic)),
      tile('Partitions', count(topic.partition_count)),
      tile('Replicas', topic.replication_factor),
      tile('Offsets', count(topic.records)),
      tile('Size', size(topic.bytes)),
      tile('Records in', perSecond(count(meter(name, topic.records_written, topic.receivedMs)))),
    );
  });
  const parts = tabs({
    Records: () => recordBrowser(name),
    Partitions: () => [
      partitions,
      el(
        'div.row',
        actionButton('Add partitions', () => openGrowDialog(name), onTopic('Alter', name)),
      ),
    ],
    Traffic: () => trafficCharts(name),
    Groups: () => groupsOfTopic(name),
    Settings: () => settingsView('topic', name),
  });
  const actions = [
    actionButton('Send a record', () => openSendDialog(name), { need: 'write', ...onTopic('Write', name) }, 'primary'),
    actionButton('Empty', () => openEmptyDialog(name, records), onTopic('Delete', name)),
    actionButton('Delete', () => openDeleteDialog(name, records), { rights: [rightToDelete(name)] }),
  ];
  return { title: name, parent: anchor('#topics', 'Topics'), actions, content: [summary, parts] };
}
