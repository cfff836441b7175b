// The subjects of the schema registry, their versions, and the differences between two of them.
import { currentAddress, hrefOf, link, withQuery } from './address.js';
import { ask, post } from './api.js';
import { diffView } from './diff.js';
import { indentJson } from './format.js';
import { confirmField, field, input, openDialog, select, textArea } from './forms.js';
import { live } from './live.js';
import { anchor, commas, el, set, tile } from './parts.js';
import { actionButton, onTopic } from './rights.js';
import { filterField, gaps, table } from './table.js';

/** @typedef {import('./parts.js').Page} Page */
/** @typedef {{name: string, subject: string, version: number}} Reference */
/** @typedef {{version: number, id: number, type: string, schema: string, references: Reference[]}} Version */

const EVERY_MS = 15000;
const TYPES = [
  ['AVRO', 'Avro'],
  ['PROTOBUF', 'Protobuf'],
  ['JSON', 'JSON Schema'],
];
const LEVELS = ['BACKWARD', 'BACKWARD_TRANSITIVE', 'FORWARD', 'FORWARD_TRANSITIVE', 'FULL', 'FULL_TRANSITIVE', 'NONE'];

/** @type {(type: string) => string} */
const typeTitle = (type) => TYPES.find(([key]) => key === type)?.[1] ?? type;

/** @type {import('./table.js').Column[]} */
const COLUMNS = [
  ['Subject', (row) => link('schemas', row.name), 'name', (row) => row.name],
  ['Type', (row) => typeTitle(row.type), 'text', (row) => row.type],
  ['Latest version', (row) => row.version, 'number', (row) => row.version],
  ['Schema id', (row) => row.id, 'number', (row) => row.id],
];

/** The registry's refusal quotes the whole old schema around its reasons. @type {(error: Error) => never} */
function throwReasons(error) {
  const reasons = [...error.message.matchAll(/description:'(.*?)'(?:, additionalInfo|\})/g)].map((match) => match[1]);
  throw reasons.length > 0 ? new Error(['The schema is incompatible with an earlier version:', ...reasons].join('\n')) : error;
}

/** @type {(subject?: string, latest?: Version) => void} */
function openRegisterDialog(subject, latest) {
  const references = latest?.references.length ? JSON.stringify(latest.references) : '';
  openDialog({
    title: subject ? `New version of ${subject}` : 'Register a schema',
    submit: 'Register',
    fields: [
      !subject && field('Subject', input('name', { required: true }), 'Serializers look for TOPIC-value and TOPIC-key.'),
      field('Type', select('type', TYPES, latest?.type)),
      field('Schema', textArea('schema', { rows: 14, required: true, value: indentJson(latest?.schema ?? '') })),
      field('References', input('references', { value: references }), 'Optional: [{"name": …, "subject": …, "version": …}]'),
    ],
    async run(values) {
      const name = subject ?? values.name.trim();
      const { id } = await post('schemas/register', { ...values, name }).catch(throwReasons);
      location.hash = hrefOf('schemas', name);
      return `The schema has the id ${id}.`;
    },
  });
}

/** @type {(name: string, level?: string) => void} */
function openCompatibilityDialog(name, level) {
  openDialog({
    title: `Compatibility of ${name}`,
    submit: 'Save',
    fields: field('Level', select('level', LEVELS, level), 'BACKWARD: consumers with a new version can read records of the one before.'),
    run: (values) => post('schemas/compatibility', { name, ...values }).then(() => `New versions must now be ${values.level}.`),
  });
}

/** @type {(name: string) => void} */
function openDeleteDialog(name) {
  openDialog({
    title: `Delete the subject ${name}`,
    submit: 'Delete',
    destroys: true,
    text: 'All its versions are deleted, so producers no longer find them. Records that name their ids stay readable.',
    fields: confirmField(name),
    async run() {
      await post('schemas/delete', { name });
      location.hash = '#schemas';
      return `The subject ${name} is deleted.`;
    },
  });
}

/** @type {() => Page} */
export function schemasPage() {
  const options = { empty: 'No schemas yet.', textOf: (/** @type {{name: string}} */ row) => row.name };
  const list = live('schemas', EVERY_MS, (answer) => [gaps(answer), table(COLUMNS, answer.subjects, options)]);
  const actions = actionButton('Register a schema', () => openRegisterDialog(), {}, 'primary');
  return { title: 'Schemas', actions, content: [el('div.row', filterField('Filter by subject')), list] };
}

/** @type {(title: string, versions: Version[], chosen: Version, hrefFor: (version: number) => string) => HTMLElement} */
function versionLinks(title, versions, chosen, hrefFor) {
  const links = versions.map((each) => set(anchor(hrefFor(each.version), each.version), { ariaCurrent: String(each === chosen) }));
  return el('nav.choices', el('span.soft', title), links);
}

/** @type {(name: string, answer: {compatibility: string | null, versions: Version[], complete: boolean}) => import('./parts.js').Child} */
function subjectView(name, answer) {
  const { values } = currentAddress();
  const { versions } = answer;
  const shown = versions.find(({ version }) => version === Number(values.version)) ?? versions[0];
  if (!shown) return gaps(answer);
  const others = versions.filter((each) => each !== shown);
  const base = others.find(({ version }) => version === Number(values.base)) ?? others.find(({ version }) => version < shown.version);
  const references = shown.references.map((each) => link('schemas', each.subject, { version: each.version }));
  const facts = [tile('Type', typeTitle(shown.type)), tile('Schema id', shown.id), tile('Compatibility', answer.compatibility)];
  return [
    gaps(answer),
    el('div.tiles', facts),
    versionLinks('Version', versions, shown, (version) => hrefOf('schemas', name, { version })),
    references.length > 0 && el('p', 'It refers to ', commas(references), '.'),
    base && [
      el('h2', `Changes from version ${base.version} to ${shown.version}`),
      others.length > 1 && versionLinks('Compare with', others, base, (other) => hrefOf('schemas', name, { ...values, base: other })),
      diffView(indentJson(base.schema), indentJson(shown.schema)),
    ],
    el('h2', `Version ${shown.version}`),
    el('pre.code', indentJson(shown.schema)),
  ];
}

/** @type {(name: string) => Page} */
export function subjectPage(name) {
  const path = withQuery('schemas/versions', { name });
  const current = () => ask(path).catch(() => ({ versions: [] })); // the dialogs then begin empty, and the change says what is wrong
  const topic = name.replace(/^:\.[^:]*:/, '').replace(/(?<=.)-(key|value)$/, ''); // whose ACLs the subject has
  const compatibility = async () => openCompatibilityDialog(name, (await current()).compatibility);
  const actions = [
    actionButton('New version', async () => openRegisterDialog(name, (await current()).versions[0]), onTopic('Write', topic), 'primary'),
    actionButton('Compatibility', compatibility, onTopic('AlterConfigs', topic)),
    actionButton('Delete', () => openDeleteDialog(name), onTopic('Delete', topic)),
  ];
  const content = live(path, EVERY_MS, (answer) => subjectView(name, answer));
  return { title: name, parent: anchor('#schemas', 'Schemas'), actions, content };
}
