// Who may do what: users, ACLs, quotas, and the clients that are connected.
import { hrefOf, tabs, withQuery } from './address.js';
import { post } from './api.js';
import { age, size } from './format.js';
import { checkbox, confirmField, field, input, openDialog, select } from './forms.js';
import { live } from './live.js';
import { anchor, badge, el, fill } from './parts.js';
import { actionButton, onCluster } from './rights.js';
import { filterField, gaps, table } from './table.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {import('./table.js').Column} Column */
/**
 * @typedef {{principal: string, permission: string, operation: string, resource_type: string, name: string, pattern_type: string,
 *            host: string}} Acl
 */
/** @typedef {{user: string | null, client_id: string | null, ip: string | null, quota: string, value: string}} Quota */

const EVERY_MS = 10000;
const DEFAULT_NAME = '(default)';
const [FOR_ACCESS, FOR_QUOTAS] = [onCluster('Alter'), onCluster('AlterConfigs')];
/** @type {Record<string, string[]>} */
const OPERATIONS = {
  topic: ['All', 'Read', 'Write', 'Create', 'Delete', 'Alter', 'Describe', 'DescribeConfigs', 'AlterConfigs'],
  group: ['All', 'Read', 'Delete', 'Describe', 'DescribeConfigs', 'AlterConfigs'],
  'transactional-id': ['All', 'Write', 'Describe'],
  cluster: ['All', 'Create', 'Alter', 'Describe', 'ClusterAction', 'DescribeConfigs', 'AlterConfigs', 'IdempotentWrite'],
};
const QUOTAS = ['producer_byte_rate', 'consumer_byte_rate', 'request_percentage', 'controller_mutation_rate', 'connection_creation_rate'];

/** @type {(path: string, columns: Column[], empty: string, action?: Child, rowsOf?: (line: any) => any[]) => Child} */
function filteredList(path, columns, empty, action, rowsOf = (/** @type {any} */ line) => [line]) {
  const options = { empty, textOf: (/** @type {object} */ row) => Object.values(row).join(' ') };
  const list = live(`commands/${path}`, EVERY_MS, (answer) => [gaps(answer), table(columns, answer.output.flatMap(rowsOf), options)]);
  return [el('div.heading', filterField('Filter'), action), list];
}

// ---- users ----

const passwordField = () => field('Password', input('password', { type: 'password', required: true, autocomplete: 'new-password' }));

function openUserDialog() {
  const mechanism = field('Mechanism', select('mechanism', ['SCRAM-SHA-512', 'SCRAM-SHA-256']));
  openDialog({
    title: 'Create a user',
    submit: 'Create',
    fields: [field('Name', input('name', { required: true })), passwordField(), mechanism],
    run: (values) => post('commands/user/create', values).then(() => `The user ${values.name} is created.`),
  });
}

/** @type {(row: {user: string}) => Child} */
function userActions({ user: name }) {
  /** @type {(values: Record<string, string>) => Promise<string>} */
  const change = ({ password }) => post('commands/user/set-password', { name, password }).then(() => 'The password is changed.');
  const remove = () => post('commands/user/delete', { name }).then(() => `The user ${name} is deleted.`);
  const text = 'Its password stops working. Its ACLs, quotas, delegation tokens and open connections stay.';
  const openChange = () => openDialog({ title: `New password for ${name}`, submit: 'Save', fields: passwordField(), run: change });
  const openRemove = () =>
    openDialog({ title: `Delete ${name}`, submit: 'Delete it', destroys: true, text, fields: confirmField(name), run: remove });
  return [actionButton('Password', openChange, FOR_ACCESS), actionButton('Delete', openRemove, FOR_ACCESS)];
}

/** @type {Column[]} */
const USER_COLUMNS = [
  ['User', (row) => row.user, 'name', (row) => row.user],
  ['Mechanisms', (row) => row.mechanisms.join(', '), 'wide'],
  ['Rights', (row) => anchor(hrefOf('access', null, { tab: 'acls', filter: `User:${row.user}` }), 'Its ACLs')],
  ['', userActions, 'actions'],
];

// ---- ACLs ----

/** DESCRIBE_CONFIGS becomes DescribeConfigs. @type {(constant: string) => string} */
const titleOf = (constant) => constant.toLowerCase().replace(/(?:^|_)(.)/g, (_, letter) => letter.toUpperCase());

function openAclDialog() {
  const type = select('type', [
    ['topic', 'Topic'],
    ['group', 'Group'],
    ['transactional-id', 'Transactional id'],
    ['cluster', 'Cluster'],
  ]);
  const resource = input('resource', { required: true });
  const boxes = el('fieldset.checks');
  type.onchange = () => {
    resource.disabled = type.value === 'cluster';
    fill(
      boxes,
      el('legend', 'Operations'),
      OPERATIONS[type.value].map((operation) => checkbox(operation, operation)),
    );
  };
  type.onchange(new Event('change'));
  const permission = field(
    'Permission',
    select('deny', [
      ['', 'Allow'],
      ['1', 'Deny'],
    ]),
  );
  const pattern = field(
    'Match',
    select('prefix', [
      ['', 'This name'],
      ['1', 'Names with this prefix'],
    ]),
  );
  openDialog({
    title: 'Add ACLs',
    submit: 'Add',
    fields: [
      el('div.row', field('User', input('name', { required: true }), 'A name, a principal, or * for all.'), permission),
      el('div.row', field('Resource', type), field('Its name', resource, '* is all.'), pattern),
      boxes,
      field('Only from this IP address', input('host', { placeholder: 'any' })),
    ],
    async run({ name, deny, prefix, host, ...values }) {
      const operation = OPERATIONS[type.value].filter((each) => values[each]);
      if (operation.length === 0) throw new Error('Choose at least one operation.');
      await post('commands/acl/add', { name, deny, prefix, host, operation, [type.value]: resource.disabled || values.resource });
      return `The ACLs of ${name} are added.`;
    },
  });
}

/** @type {(acl: Acl) => Child} */
function aclActions(acl) {
  const type = acl.resource_type.toLowerCase().replace('_', '-');
  if (!(type in OPERATIONS)) return ''; // only `skiff acls` names tokens and users as resources
  const filter = { [type]: type === 'cluster' || acl.name, [acl.permission.toLowerCase()]: true, prefix: acl.pattern_type === 'PREFIXED' };
  const values = { name: acl.principal, operation: acl.operation, host: acl.host, ...filter };
  const resource = filter.prefix ? `each ${type} that begins with ${acl.name}` : `the ${type} ${acl.name}`;
  const text = `${titleOf(acl.permission)} ${acl.principal} to ${titleOf(acl.operation)} ${resource}.`;
  const run = () => post('commands/acl/remove', values).then(() => 'The ACL is removed.');
  return actionButton('Remove', () => openDialog({ title: 'Remove this ACL', submit: 'Remove it', destroys: true, text, run }), FOR_ACCESS);
}

/** @type {Column[]} */
const ACL_COLUMNS = [
  ['Principal', (acl) => acl.principal, 'name', (acl) => acl.principal],
  ['Permission', (acl) => badge(acl.permission === 'ALLOW' ? 'good' : 'critical', acl.permission.toLowerCase())],
  ['Operation', (acl) => titleOf(acl.operation), 'text', (acl) => acl.operation],
  ['Resource', (acl) => titleOf(acl.resource_type), 'text', (acl) => acl.resource_type],
  ['Name', (acl) => [acl.name, acl.pattern_type === 'PREFIXED' && el('small.soft', ' prefix')], 'name', (acl) => acl.name],
  ['Host', (acl) => (acl.host === '*' ? 'any' : acl.host), 'wide'],
  ['', aclActions, 'actions'],
];

// ---- quotas ----

/** The command has a line for each owner, in which null is the default. @type {(line: any) => Quota[]} */
function quotaRows(line) {
  const [user, client, ip] = ['user', 'client-id', 'ip'].map((type) => (type in line ? (line[type] ?? DEFAULT_NAME) : null));
  return Object.entries(line.configs).map(([quota, value]) => ({ user, client_id: client, ip, quota, value }));
}

/** @type {(entity: Partial<Quota>) => import('./address.js').Values} */
function quotaOptions({ user, client_id: client, ip }) {
  const parts = Object.entries({ user, 'client-id': client, ip });
  return Object.fromEntries(parts.map(([type, name]) => (name === DEFAULT_NAME ? [`default-${type}`, true] : [type, name])));
}

function openQuotaDialog() {
  openDialog({
    title: 'Set a quota',
    submit: 'Save',
    text: `Name a user, a client id, both, or an address. ${DEFAULT_NAME} stands for each one without a quota of its own.`,
    fields: [
      el('div.row', field('User', input('user')), field('Client id', input('client_id')), field('IP address', input('ip'))),
      el(
        'div.row',
        field('Quota', select('quota', QUOTAS)),
        field('Value, in the unit that the quota names', input('value', { required: true }), 'Rates are per second, such as 10MB.'),
      ),
    ],
    async run(values) {
      await post('commands/quota/set', { ...quotaOptions(values), argument: `${values.quota}=${values.value.trim()}` });
      return 'The quota is set.';
    },
  });
}

/** @type {(row: Quota) => Child} */
function quotaActions(row) {
  const run = () => post('commands/quota/delete', { ...quotaOptions(row), argument: row.quota }).then(() => 'The quota is removed.');
  const text = `${row.quota} of ${[row.user, row.client_id, row.ip].filter(Boolean).join(' with ')}`;
  return actionButton('Remove', () => openDialog({ title: 'Remove this quota', submit: 'Remove it', text, run }), FOR_QUOTAS);
}

/** @type {Column[]} */
const QUOTA_COLUMNS = [
  ['User', (row) => row.user, 'name', (row) => row.user],
  ['Client id', (row) => row.client_id, 'wide'],
  ['Address', (row) => row.ip],
  ['Quota', (row) => row.quota],
  ['Value', (row) => (row.quota.endsWith('byte_rate') && Number(row.value) ? `${size(Number(row.value))}/s` : row.value), 'number'],
  ['', quotaActions, 'actions'],
];

// ---- connections ----

/** @type {Column[]} */
const CONNECTION_COLUMNS = [
  ['Client', (row) => [row.client_id ?? 'no id', el('div.soft', el('small', row.software))], 'name', (row) => row.client_id],
  ['Principal', (row) => row.principal, 'wide', (row) => row.principal],
  ['Address', (row) => row.address, 'text', (row) => row.address],
  ['Node', (row) => [row.node, el('div.soft', el('small', row.listener))]],
  ['Security', (row) => badge(row.secured ? 'good' : 'warning', `${row.tls ? 'TLS' : 'no TLS'}, ${row.authentication ?? 'no login'}`)],
  ['Age', (row) => age(row.age_ms), 'number', (row) => row.age_ms],
];

/** Of one node, or of all. @type {(node?: string) => Child} */
export const connectionList = (node) =>
  filteredList(withQuery('cluster/connections', { node }), CONNECTION_COLUMNS, 'Nobody is connected.');

/** @type {() => import('./parts.js').Page} */
export function accessPage() {
  const noUser = 'There is no SCRAM user. Users of PLAIN, Kerberos, OAuth and mTLS are not stored in the cluster.';
  const setQuota = () => actionButton('Set a quota', openQuotaDialog, FOR_QUOTAS, 'primary');
  const content = tabs({
    Users: () => filteredList('user/list', USER_COLUMNS, noUser, actionButton('Create a user', openUserDialog, FOR_ACCESS, 'primary')),
    ACLs: () => filteredList('acl/list', ACL_COLUMNS, 'There is no ACL.', actionButton('Add ACLs', openAclDialog, FOR_ACCESS, 'primary')),
    Quotas: () => filteredList('quota/list', QUOTA_COLUMNS, 'There is no quota.', setQuota(), quotaRows),
    Connections: () => connectionList(),
  });
  return { title: 'Access', content };
}
