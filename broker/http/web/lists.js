// The pages of topics and groups.
import { badge, count, counted, duration, el, field, fill, link, notice, patch, perSecond, rate, set, size, table, tile } from './parts.js';
import { recordBrowser } from './records.js';

const TOPICS_EVERY_MS = 5000;
const GROUPS_EVERY_MS = 10000; // the lag in seconds costs a fetch for each partition

const gaps = (answer) =>
  el('div', !answer.complete && notice('warning', 'This is incomplete: a node does not answer, or there is too much for one request.'));

// The `content` and show() of a list with a filter.
function filteredList(columns, rowsOf, whenEmpty) {
  const filter = set(el('input'), { type: 'search' });
  const list = el('div');
  const show = (answer) => {
    const rows = rowsOf(answer);
    filter.oninput = () => {
      const fitting = rows.filter((row) => row.name.toLowerCase().includes(filter.value.trim().toLowerCase()));
      patch(list, gaps(answer), table(columns, fitting, rows.length > 0 || !answer.complete ? 'Nothing found.' : whenEmpty));
    };
    filter.oninput();
  };
  return { content: [el('div.row', field('Filter by name', filter)), list], show };
}

// ---- topics ----

// Returns a function that gives topics their `rate` since its last call.
function topicMeter() {
  let written = new Map();
  let thenMs = 0;
  return (topics) => {
    const nowMs = performance.now();
    const measured = topics.map((topic) => ({ ...topic, rate: rate(written.get(topic.name), topic.records_written, nowMs - thenMs) }));
    written = new Map(topics.map((topic) => [topic.name, topic.records_written]));
    thenMs = nowMs;
    return measured;
  };
}

function topicState(topic) {
  if (topic.offline_partitions) return badge('critical', `${count(topic.offline_partitions)} offline`);
  if (topic.under_replicated_partitions) return badge('warning', `${count(topic.under_replicated_partitions)} out of sync`);
  return badge('good', 'in sync');
}

function partitionState(partition) {
  const missing = partition.replicas.filter((id) => !partition.in_sync.includes(id));
  if (partition.end_offset == null) return badge('critical', 'offline');
  return missing.length > 0 ? badge('warning', `lacks node ${missing.join(', ')}`) : badge('good', 'in sync');
}

const TOPIC_COLUMNS = [
  ['Topic', (topic) => [link('topics', topic.name), topic.internal && el('small.soft', ' internal')], 'wide'],
  ['State', topicState],
  ['Partitions', (topic) => count(topic.partition_count), 'number'],
  ['Replicas', (topic) => topic.replication_factor, 'number'],
  ['Records', (topic) => count(topic.records), 'number'],
  ['Size', (topic) => size(topic.bytes), 'number'],
  ['Records in', (topic) => perSecond(count(topic.rate)), 'number'],
];
const PARTITION_COLUMNS = [
  ['Partition', (partition) => partition.partition],
  ['State', partitionState, 'wide'],
  ['Leader', (partition) => partition.leader],
  ['Replicas', (partition) => partition.replicas.join(', '), 'wide'],
  ['Start offset', (partition) => partition.start_offset, 'number'],
  ['End offset', (partition) => partition.end_offset, 'number'],
  ['Size', (partition) => size(partition.bytes), 'number'],
];

export function topicsPage() {
  const meter = topicMeter();
  const rowsOf = (answer) => meter(answer.topics).sort((a, b) => a.internal - b.internal);
  const whenEmpty = 'No topics yet. Make one with: skiff topics --create --topic NAME --bootstrap-server HOST:PORT';
  return { title: 'Topics', path: 'topics', everyMs: TOPICS_EVERY_MS, ...filteredList(TOPIC_COLUMNS, rowsOf, whenEmpty) };
}

export function topicPage(name) {
  const [tiles, records, partitions] = [el('div.tiles'), el('section'), el('section')];
  const path = `topics/${encodeURIComponent(name)}`;
  const meter = topicMeter();
  let access;
  const show = (answer) => {
    const [topic] = meter([answer]);
    patch(
      tiles,
      tile('State', topicState(topic)),
      tile('Records', count(topic.records)),
      tile('Size', size(topic.bytes)),
      tile('Records in', perSecond(count(topic.rate))),
    );
    if (access !== topic.records_access) fill(records, el('h2', 'Records'), recordBrowser(topic, `${path}/records`));
    access = topic.records_access;
    patch(partitions, el('h2', 'Partitions'), gaps(topic), table(PARTITION_COLUMNS, topic.partitions));
  };
  return { title: name, path, everyMs: TOPICS_EVERY_MS, content: [tiles, records, partitions], show };
}

// ---- groups ----

function groupState({ state }) {
  if (state === 'Stable') return badge('good', 'stable');
  return /Rebalance|Assigning|Reconciling/.test(state) ? badge('warning', 'rebalancing') : badge('plain', state.toLowerCase());
}

const LAG_COLUMNS = [
  ['Lag in records', (row) => count(row.lag), 'number'],
  ['Lag in seconds', (row) => duration(row.lag_seconds), 'number'],
];
const GROUP_COLUMNS = [
  ['Group', (group) => link('groups', group.name), 'wide'],
  ['State', groupState],
  ['Members', (group) => count(group.member_count), 'number'],
  ...LAG_COLUMNS,
  ['Topics', (group) => group.topics.map((name, i) => [i > 0 && ', ', link('topics', name)]), 'wide'],
];
const OFFSET_COLUMNS = [
  ['Topic', (row) => link('topics', row.topic), 'wide'],
  ['Partition', (row) => row.partition, 'number'],
  ['Committed', (row) => row.committed_offset, 'number'],
  ['End offset', (row) => row.end_offset, 'number'],
  ...LAG_COLUMNS,
  ['Member', (row) => row.member, 'wide'],
];
const MEMBER_COLUMNS = [
  ['Client', (member) => member.client_id, 'wide'],
  ['Host', (member) => member.host, 'wide'],
  ['Member', (member) => member.id, 'wide'],
];

export function groupsPage() {
  const list = filteredList(GROUP_COLUMNS, (answer) => answer.groups, 'No groups yet. One appears when a consumer with a group.id starts.');
  list.content.unshift(el('p.soft', 'The lag in seconds is the age of the oldest record that a group has not committed.'));
  return { title: 'Groups', path: 'groups', everyMs: GROUPS_EVERY_MS, ...list };
}

export function groupPage(name) {
  const content = el('div');
  const show = (group) =>
    patch(
      content,
      gaps(group),
      el('div.tiles', tile('State', groupState(group)), LAG_COLUMNS.map(([title, value]) => tile(title, value(group)))),
      el('h2', 'Partitions'),
      table(OFFSET_COLUMNS, group.partitions, 'No committed offsets.'),
      el('h2', 'Members'),
      table(MEMBER_COLUMNS, group.members, 'No consumer is connected.'),
    );
  // Not in the path, where a browser would drop a name such as "..".
  return { title: name, path: `groups?name=${encodeURIComponent(name)}`, everyMs: GROUPS_EVERY_MS, content, show };
}

const linkState = (row) => badge({ stuck: 'critical', copying: 'good', own: 'good' }[row.state] ?? 'warning', row.state);
const age = (ms) => (ms == null ? null : duration(ms / 1000));
const LINKED_COLUMNS = [
  ['Topic', (row) => link('topics', row.name)],
  ['State', linkState],
  ['Partitions', (row) => count(row.partitions), 'number'],
  ['Lag, records', (row) => count(row.lag_records), 'number'],
  ['Lag, time', (row) => age(row.lag_ms), 'number'],
];

function linkSection(each) {
  const lines = (texts) => el('ul', texts.map((text) => el('li', text)));
  const blockers = [...each.blockers, ...each.problems];
  return el(
    'section',
    el('h2', each.name),
    el('p.soft', `From ${each.source}`),
    each.source_growth > 0 && notice('critical', `The source has grown by ${counted(each.source_growth, 'offset')} since the link ended.`),
    el(
      'div.tiles',
      tile('State', linkState(each)),
      tile('Lag, records', count(each.lag_records)),
      tile('Lag, time', age(each.lag_ms)),
      tile('Age of group offsets', age(each.offsets_age_ms)),
    ),
    each.state !== 'own' && blockers.length > 0 && notice('warning', 'A promotion is blocked:', lines(blockers)),
    each.notes.length > 0 && lines(each.notes),
    table(LINKED_COLUMNS, each.topics, 'No topic of the source matches yet.'),
  );
}

export function linksPage() {
  const content = el('div');
  const none = 'No links. “skiff link create” copies topics from another cluster.';
  const show = ({ links }) => patch(content, links.length ? links.map(linkSection) : el('p.soft', none));
  return { title: 'Links', path: 'links', everyMs: GROUPS_EVERY_MS, content, show };
}
