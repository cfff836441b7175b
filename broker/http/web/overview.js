// The first page: what is wrong, the traffic of the last hour, and the nodes. Also the page of one node.
import { hrefOf, link, tabs } from './address.js';
import { trafficCharts } from './charts.js';
import { connectionList } from './access.js';
import { count, counted, createMeter, perSecond, size } from './format.js';
import { live } from './live.js';
import { anchor, badge, el, notice, patch, withCode } from './parts.js';
import { settingsView } from './settings.js';
import { table } from './table.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {import('./parts.js').Page} Page */
/** @typedef {{topic?: string, partition?: number, group?: string}} Subject */
/** @typedef {{alert: string, severity: string, text: string, advice: string, manual: string} & Subject} Problem */

const EVERY_MS = 3000;
const DISKS_EVERY_MS = 10000;
/** @type {Record<string, string>} */
const TONES = { up: 'good', down: 'critical', unreachable: 'critical', online: 'good', offline: 'critical' };

/** @type {(row: {state: string}) => HTMLElement} */
const stateBadge = ({ state }) => badge(TONES[state] ?? 'warning', state);

/** @type {(problem: Problem) => HTMLElement} */
function problemNotice({ severity, text, advice, alert, manual, topic, partition, group }) {
  const [what, ...details] = text.split('\n');
  const links = [
    topic !== undefined && anchor(hrefOf('topics', topic, { tab: 'partitions', marked: partition }), `Partition ${topic}-${partition}`),
    group !== undefined && anchor(hrefOf('groups', group), 'The group'),
    alert.startsWith('SkiffLink') && anchor('#links', 'The links'),
    alert.startsWith('Skiff') ? anchor(hrefOf('runbook', alert.toLowerCase()), `Steps for ${alert}`) : el('span.soft', manual),
  ];
  return notice(
    severity,
    el('p', el('strong', what)),
    details.map((line) => el('p.soft', line)),
    el('p', withCode(advice)),
    el(
      'p',
      badge(severity, severity),
      links.map((each) => each && [' · ', each]),
    ),
  );
}

/** @type {(cluster: any) => Child} */
function verdict(cluster) {
  if (cluster.problems.length > 0) return cluster.problems.map(problemNotice);
  const facts = `${counted(cluster.nodes.length, 'node')}, ${counted(cluster.partitions, 'partition')}, every replica in sync.`;
  return notice('good', el('p', el('strong', 'No problems found.'), ' ', facts));
}

/** @type {(cluster: any, node: {id: number, roles: string[]}) => string | null} */
function role(cluster, node) {
  if (cluster.active_controller === null) return null; // only the quorum knows its members
  return node.roles.map((name) => (name === 'controller' && node.id === cluster.active_controller ? 'active controller' : name)).join(', ');
}

/** @type {(cluster: any, meter: ReturnType<typeof createMeter>) => Child} */
function nodeTable(cluster, meter) {
  const seesAll = !cluster.problems.some((/** @type {Problem} */ problem) => problem.alert === 'NotChecked');
  /** @type {(counter: string) => (node: any) => Child} */
  const flow = (counter) => (node) => perSecond(size(meter(`${node.id} ${counter}`, node.traffic?.[counter], node.traffic?.clock_ms)));
  /** @type {import('./table.js').Column[]} */
  const columns = [
    ['Node', (node) => anchor(hrefOf('nodes', node.id), `Node ${node.id}`)],
    ['State', stateBadge],
    ['Leads', (node) => (seesAll ? `${count(node.leaders)} of ${count(node.replicas)}` : null)],
    ['Address', (node) => node.host && [`${node.host}:${node.port}`, el('div.soft', el('small', role(cluster, node)))], 'wide'],
    ['Stored', (node) => size(node.bytes), 'number'],
    ['Free', (node) => size(node.free_bytes), 'number'],
    ['In', flow('bytes_in'), 'number'],
    ['Out', flow('bytes_out'), 'number'],
    ['Version', (node) => node.version, 'wide'],
  ];
  return table(columns, cluster.nodes, { empty: 'No broker has reported the nodes.' });
}

/** @type {() => Page} */
export function overviewPage() {
  const meter = createMeter();
  const nodes = el('div');
  const problems = live('cluster', EVERY_MS, (cluster) => {
    patch(nodes, el('h2', 'Nodes'), nodeTable(cluster, meter));
    return [
      el('p.soft', `Cluster ${cluster.cluster_id ?? ''} as node ${cluster.node} sees it`),
      el('div', verdict(cluster)),
      el('p.soft', cluster.not_checked.join(' ')),
    ];
  });
  return { title: 'Overview', content: [problems, el('h2', 'Traffic of the last hour'), trafficCharts(), nodes] };
}

/** @type {import('./table.js').Column[]} */
const DISK_COLUMNS = [
  ['Directory', (disk) => disk.dir, 'name'],
  ['State', stateBadge],
  ['Replicas', (disk) => count(disk.replicas), 'number'],
  ['Stored', (disk) => size(disk.bytes), 'number'],
  ['Free', (disk) => size(disk.free_bytes), 'number'],
  ['Total', (disk) => size(disk.total_bytes), 'number'],
];
/** @type {import('./table.js').Column[]} */
const REPLICA_COLUMNS = [
  ['Topic', (row) => link('topics', row.topic, { tab: 'partitions', marked: row.partition }), 'name', (row) => row.topic],
  ['Partition', (row) => row.partition, 'number'],
  ['Leader', (row) => row.leader, 'number', (row) => row.leader],
  ['State', (row) => row.state, 'text', (row) => row.state],
  ['Size', (row) => size(row.bytes), 'number', (row) => row.bytes],
];

/** @type {(id: string) => Page} */
export function nodePage(id) {
  /** @type {(path: string, columns: import('./table.js').Column[], empty: string) => Child} */
  const list = (path, columns, empty) =>
    live(`commands/${path}=${encodeURIComponent(id)}`, DISKS_EVERY_MS, ({ output }) => table(columns, output, { empty }));
  const content = tabs({
    Disks: () => list('node/disks?name', DISK_COLUMNS, 'This node reports no log directory.'),
    Partitions: () => list('topic/partitions?node', REPLICA_COLUMNS, 'This node has no replica.'),
    Settings: () => settingsView('node', id),
    Connections: () => connectionList(id),
  });
  return { title: `Node ${id}`, parent: anchor('#overview', 'Overview'), content };
}
