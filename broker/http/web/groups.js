// Groups of all four kinds: their lag, members and rebalances, and a reset with a preview.
import { link, queryOf, tabs, withQuery } from './address.js';
import { ask, post } from './api.js';
import { lagChart } from './charts.js';
import { age, count, counted, duration, moment } from './format.js';
import { confirmField, field, fieldsByChoice, input, openDialog, select } from './forms.js';
import { live } from './live.js';
import { anchor, badge, commas, el, fill, find, notice, patch, set, tile } from './parts.js';
import { actionButton } from './rights.js';
import { settingsView } from './settings.js';
import { filterField, gaps, table } from './table.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {import('./parts.js').Page} Page */
/** @typedef {import('./table.js').Column} Column */
/** @typedef {{topic: string, partition: number, offset: number | null, new_offset: number, repeats_finished?: number}} Move */

const EVERY_MS = 10000; // the age of the oldest record costs a fetch for each partition
const PREVIEW_ROWS = 200;
const TARGETS = [
  ['earliest', 'The start'],
  ['latest', 'The end'],
  ['time', 'A time'],
  ['offset', 'An offset'],
  ['shift', 'Shift by'],
];

/** @type {Record<string, string>} */
const VERDICT_TONES = { 'caught-up': 'good', 'keeping-up': 'good', behind: 'warning' };

/** A stable group can be far behind, so only the verdict is ever green. @type {(group: {state: string}) => HTMLElement} */
function groupState({ state }) {
  return /Rebalance|Assigning|Reconciling/.test(state) ? badge('warning', 'rebalancing') : badge('plain', state.toLowerCase());
}

/** @type {(group: {verdict: string | null}) => Child} */
const groupVerdict = ({ verdict }) => verdict && badge(VERDICT_TONES[verdict] ?? 'plain', verdict.replace('-', ' '));

// ---- changes ----

/** @type {(move: Move) => string | null} */
function effectOf({ offset, new_offset: target, repeats_finished: finished }) {
  if (offset === null || finished) return null;
  return target === offset ? 'none' : `${target > offset ? 'skips' : 'repeats'} ${count(Math.abs(target - offset))}`;
}

/** @type {(moves: Move[]) => Child} */
function previewOf(moves) {
  // Of a share group it is only known how many records after its offset are finished, and not which.
  const bound = moves.some((each) => 'repeats_finished' in each) ? 'up to ' : '';
  const finished = moves.reduce((sum, each) => sum + (each.repeats_finished ?? 0), 0);
  /** @type {(sign: number, extra: number) => string} */
  const total = (sign, extra) =>
    bound +
    counted(
      moves.reduce((sum, each) => sum + Math.max(sign * (each.new_offset - (each.offset ?? each.new_offset)), 0), extra),
      'record',
    );
  /** @type {(move: Move) => HTMLElement} */
  const line = (move) =>
    el(
      'li',
      `${move.topic}-${move.partition}: ${move.offset ?? 'no offset'} → ${move.new_offset}`,
      el('span.soft', effectOf(move) && ` (${effectOf(move)})`),
    );
  const unknown = moves.filter(({ offset }) => offset === null).length;
  const limit = unknown ? `, not counting ${counted(unknown, 'partition')} without an offset` : '';
  const more = moves.length > PREVIEW_ROWS && el('li', `and ${count(moves.length - PREVIEW_ROWS)} more`);
  return notice(
    'warning',
    el('p', `It will skip ${total(1, 0)}, and read ${total(-1, finished)} again${limit}.`),
    el('ul.moves', moves.slice(0, PREVIEW_ROWS).map(line), more),
  );
}

/**
 * The first press shows what would happen, and only a second one with the same choices does it.
 * @type {(name: string, topics: string[]) => void}
 */
function openResetDialog(name, topics) {
  const target = select('target', TARGETS);
  const targets = fieldsByChoice(target, {
    time: field('Your local time', input('time', { type: 'datetime-local', step: '1', required: true })),
    offset: field('Offset', input('offset', { type: 'number', min: '0', required: true })),
    shift: field('Records, or -N', input('shift', { type: 'number', required: true })),
  });
  const scope = [
    field('Topic', select('topic', [['', 'All with offsets'], ...topics])),
    field('Partitions', input('partitions', { placeholder: 'all' })),
  ];
  const preview = set(el('div'), { role: 'status' });
  let previewed = '';
  /** @type {(query: string, ...view: Child[]) => null} */
  function showPreview(query, ...view) {
    previewed = query;
    fill(preview, view);
    fill(find('dialog .buttons :last-child'), query ? 'Reset' : 'Preview');
    return null;
  }
  openDialog({
    title: `Reset the offsets of ${name}`,
    submit: 'Preview',
    destroys: true,
    text: 'The group must have no members meanwhile.',
    fields: [
      set(el('div', el('div.row', scope), el('div.row', field('To', target), targets)), { oninput: () => showPreview('') }),
      preview,
    ],
    async run({ topic, partitions, time, offset, shift }) {
      if (partitions && !topic) throw new Error('Choose the topic of these partitions.');
      const to = { time: time && new Date(time).toISOString(), offset, shift: '' }[target.value] ?? target.value;
      const values = { name, topic: [topic, partitions.replaceAll(' ', '')].filter(Boolean).join(':'), to, 'shift-by': shift };
      if (previewed === queryOf(values)) return `${counted((await post('commands/group/reset', values)).output.length, 'offset')} reset.`;
      const { output, messages } = await ask(withQuery('commands/group/reset', values));
      return showPreview(queryOf(values), previewOf(output), messages && el('p.soft', messages));
    },
  });
}

/** @type {(name: string, topics: string[]) => void} */
function openDeleteDialog(name, topics) {
  const choices = [['', 'The whole group'], ...topics.map((topic) => [topic, `Only its offsets of ${topic}`])];
  openDialog({
    title: `Delete ${name}`,
    submit: 'Delete it',
    destroys: true,
    text: 'Consumers that come back then start where their auto.offset.reset says.',
    fields: [field('What', select('topic', choices)), confirmField(name)],
    async run({ topic }) {
      await post(topic ? 'commands/group/delete-offsets' : 'commands/group/delete', { name, argument: topic });
      if (!topic) location.hash = '#groups';
      return topic ? `Its offsets of ${topic} are deleted.` : `The group ${name} is deleted.`;
    },
  });
}

// ---- lists ----

/** @type {Column[]} */
const GROUP_COLUMNS = [
  ['Group', (group) => link('groups', group.name), 'name', (group) => group.name],
  ['Type', (group) => group.type],
  ['State', groupState, 'text', (group) => group.state],
  ['Members', (group) => count(group.member_count), 'number', (group) => group.member_count],
  ['Lag', (group) => count(group.lag), 'number', (group) => group.lag],
  ['Verdict', groupVerdict, 'text', (group) => group.verdict],
  ['Oldest unread', (group) => duration(group.lag_seconds), 'number', (group) => group.lag_seconds],
  ['Topics', (group) => commas(group.topics.map((/** @type {string} */ name) => link('topics', name))), 'name'],
];
/** @type {Column[]} */
const OFFSET_COLUMNS = [
  ['Topic', (row) => link('topics', row.topic), 'name', (row) => row.topic],
  ['Partition', (row) => row.partition, 'number'],
  ['Committed', (row) => (row.offset === null ? null : link('topics', row.topic, nextRecordOf(row), row.offset)), 'number'],
  ['End offset', (row) => row.end_offset, 'number'],
  ['Lag', (row) => count(row.lag), 'number', (row) => row.lag],
  ['Oldest unread', (row) => age(row.lag_ms), 'number', (row) => row.lag_ms],
  ['Client', (row) => row.client_id, 'text', (row) => row.client_id],
];
/** @type {Column[]} */
const MEMBER_COLUMNS = [
  ['Client', (member) => [member.client_id, el('div.soft', el('small', member.instance_id ?? member.member_id))], 'name'],
  ['Host', (member) => member.host?.replace(/^\//, '')],
  ['Assignment', (member) => member.tasks?.join(', ') ?? member.assignment, 'wide'],
];
/** @type {Column[]} */
const REBALANCE_COLUMNS = [
  ['Time', (row) => moment(row.time_ms), 'wide'],
  ['Generation', (row) => row.generation, 'number'],
  [
    'Cause',
    (row) => [row.cause, row.told && `: ${row.told}`, row.silent_ms > 0 && el('span.soft', ` (silent for ${age(row.silent_ms)})`)],
    'name',
  ],
  ['Member', (row) => row.member_id || null, 'name'],
];

/** @type {(row: {partition: number, offset: number}) => import('./address.js').Values} */
const nextRecordOf = ({ partition, offset }) => ({ start: 'offset', partition, offset });

/** @type {() => Page} */
export function groupsPage() {
  const options = { empty: 'There is no group that you may see.', textOf: (/** @type {{name: string}} */ group) => group.name };
  const list = live('groups', EVERY_MS, (answer) => [gaps(answer), table(GROUP_COLUMNS, answer.groups, options)]);
  return { title: 'Groups', content: [el('div.row', filterField('Filter by name')), list] };
}

/** The groups that read a topic, with their lag in it. @type {(topic: string) => Child} */
export const groupsOfTopic = (topic) =>
  live(withQuery('commands/group/list', { topic }), EVERY_MS, (/** @type {{output: any[]}} */ { output }) => {
    const groups = output.map((row) => ({ ...row, name: row.group, member_count: row.members }));
    return table(GROUP_COLUMNS.slice(0, 6), groups, { empty: 'No group that you may see reads this topic.' });
  });

/** @type {(group: any) => Child} */
function groupSummary(group) {
  const lag = group.unknown_partitions ? (group.lag ? `≥ ${count(group.lag)}` : null) : count(group.lag);
  return [
    el('div', group.rebalance_problem && notice('warning', group.rebalance_problem)),
    el(
      'div.tiles',
      tile('State', groupState(group)),
      tile('Type', group.type),
      tile('Members', count(group.members.length)),
      tile('Lag', lag),
      tile('Oldest unread', age(group.lag_ms)),
      tile('Verdict', groupVerdict(group)),
    ),
    group.unknown_partitions > 0 && el('p.soft', `The lag of ${counted(group.unknown_partitions, 'partition')} is unknown.`),
    group.uncommitted_partitions > 0 &&
      el('p.soft', `Without a commit, and counted from the start: ${counted(group.uncommitted_partitions, 'partition')}.`),
  ];
}

/** @type {(name: string) => Page} */
export function groupPage(name) {
  const [offsets, members, rebalances] = [el('div'), el('div'), el('div')];
  /** @type {string[]} */
  let topics = [];
  // Not in the path, where a browser would drop a name such as "..".
  const summary = live(`commands/group/describe?name=${encodeURIComponent(name)}`, EVERY_MS, ({ output: [group] }) => {
    topics = [...new Set(group.partitions.map((/** @type {Move} */ row) => row.topic))].map(String);
    patch(offsets, table(OFFSET_COLUMNS, group.partitions, { empty: 'No committed offsets.' }));
    patch(members, table(MEMBER_COLUMNS, group.members, { empty: 'No consumer is connected.' }));
    patch(rebalances, table(REBALANCE_COLUMNS, group.rebalances, { empty: 'Its coordinator remembers no rebalance.' }));
    return groupSummary(group);
  });
  const parts = tabs({
    Lag: () => [lagChart(name), offsets],
    Members: () => members,
    Rebalances: () => rebalances,
    Settings: () => settingsView('group', name),
  });
  const actions = [
    actionButton('Reset offsets', () => openResetDialog(name, topics), { rights: [{ operation: 'Read', group: name }] }),
    actionButton('Delete', () => openDeleteDialog(name, topics), { rights: [{ operation: 'Delete', group: name }] }),
  ];
  return { title: name, parent: anchor('#groups', 'Groups'), actions, content: [summary, parts] };
}
