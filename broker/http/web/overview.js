// The first page: what is wrong, throughput, nodes. Rates are differences between two answers, so their history begins with the visit.
import { badge, count, counted, el, notice, patch, perSecond, rate, size, table, tile } from './parts.js';

const HISTORY_MAX = 100;
const SVG = 'http://www.w3.org/2000/svg';
const FLOWS = [['Records in', 'records_in', count], ['Bytes in', 'bytes_in', size], ['Bytes out', 'bytes_out', size]];
const TONES = { up: 'good', down: 'critical', unreachable: 'critical' };

function problemNotice({ severity, text, advice, alert }) {
  const [what, ...details] = text.split('\n');
  return notice(
      severity,
      el('p', el('strong', what)),
      details.map((line) => el('p.soft', line)),
      el('p', advice.split('`').map((part, i) => (i % 2 ? el('code', part) : part))),
      el('p.soft', el('small', badge(severity, severity), alert === 'NotChecked' ? '' : ` · the steps are in docs/operate/runbook.md#${alert.toLowerCase()}`)),
  );
}

function verdict(cluster) {
  if (cluster.problems.length > 0) return cluster.problems.map(problemNotice);
  const facts = `${counted(cluster.nodes.length, 'node')}, ${counted(cluster.partitions, 'partition')}, every replica in sync.`;
  return notice('good', el('p', el('strong', 'No problems found.'), ' ', facts));
}

function sparkline(values) {
  const [svg, line] = ['svg', 'polyline'].map((tag) => document.createElementNS(SVG, tag));
  const top = Math.max(...values, 1);
  const step = 100 / Math.max(values.length, 10);
  svg.setAttribute('viewBox', '0 0 100 100');
  svg.setAttribute('preserveAspectRatio', 'none');
  svg.setAttribute('aria-hidden', 'true');
  line.setAttribute('points', [...values.slice(0, 1), ...values].map((value, i) => `${i * step},${97 - (value / top) * 85}`).join(' '));
  svg.append(line);
  return svg;
}

function role(cluster, node) {
  if (cluster.active_controller == null) return null; // only the quorum knows its members
  return node.roles.map((name) => (name === 'controller' && node.id === cluster.active_controller ? 'active controller' : name)).join(', ');
}

function nodeTable(cluster, flowOf) {
  const columns = [
    ['Node', (node) => el('strong', node.id)],
    ['State', (node) => badge(TONES[node.state] ?? 'warning', node.state)],
    ['Leads', (node) => `${count(node.leaders)} of ${count(node.replicas)}`],
    ['Address', (node) => node.host && [`${node.host}:${node.port}`, el('div.soft', el('small', role(cluster, node)))], 'wide'],
    ['Stored', (node) => size(node.bytes), 'number'],
    ['Free', (node) => size(node.free_bytes), 'number'],
    ['In', (node) => perSecond(size(flowOf(node, 'bytes_in'))), 'number'],
    ['Out', (node) => perSecond(size(flowOf(node, 'bytes_out'))), 'number'],
    ['Version', (node) => node.version, 'wide'],
  ];
  return table(columns, cluster.nodes, 'No broker has reported the nodes.');
}

function flowTile(title, format, rates, history) {
  const known = rates.filter((value) => value != null);
  const sum = known.length > 0 ? known.reduce((a, b) => a + b) : null;
  if (sum != null && history.push(sum) > HISTORY_MAX) history.shift();
  return tile(title, perSecond(format(sum)), sparkline(history));
}

export function overviewPage() {
  const content = el('div');
  const histories = FLOWS.map(() => []);
  let before = new Map();

  function flowOf({ id, traffic }, counter) {
    const old = before.get(id);
    return rate(old?.[counter], traffic?.[counter], traffic?.clock_ms - old?.clock_ms);
  }

  function show(cluster) {
    const ratesOf = (counter) => cluster.nodes.map((node) => flowOf(node, counter));
    patch(
      content,
      el('p.soft', `Cluster ${cluster.cluster_id ?? ''} as node ${cluster.node} sees it`),
      el('div', verdict(cluster)),
      el('h2', 'Throughput'),
      el('div.tiles', FLOWS.map(([title, counter, format], i) => flowTile(title, format, ratesOf(counter), histories[i]))),
      el('h2', 'Nodes'),
      nodeTable(cluster, flowOf),
    );
    before = new Map(cluster.nodes.map((node) => [node.id, node.traffic]));
  }

  return { title: 'Overview', path: 'cluster', everyMs: 3000, content, show };
}
