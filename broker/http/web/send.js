// The dialog that sends one record.
import { withQuery } from './address.js';
import { ask } from './api.js';
import { checkbox, field, input, linesOf, openDialog, select, textArea } from './forms.js';
import { el, set } from './parts.js';
import { recordsPath } from './records.js';

/**
 * Offers the subjects of the registry, and chooses the topic's own.
 * @type {(topic: string, part: string, subjects: string[]) => HTMLElement}
 */
function subjectField(topic, part, subjects) {
  const choices = [['', 'None: send it as text'], ...subjects];
  const hint = part === 'value' && 'With a schema, write JSON.';
  return set(field(`Schema of the ${part}`, select(`${part}_subject`, choices, `${topic}-${part}`), hint), { hidden: !subjects.length });
}

/** @type {(topic: string) => Promise<void>} */
export async function openSendDialog(topic) {
  // A cluster without a registry, or a user who may not see it, still sends text.
  const { subjects } = await ask('schemas').catch(() => ({ subjects: [] }));
  const names = subjects.map((/** @type {{name: string}} */ subject) => subject.name);
  openDialog({
    title: `Send a record to ${topic}`,
    submit: 'Send',
    need: 'write',
    fields: [
      el(
        'div.row',
        field('Key', input('key')),
        field('Partition', input('partition', { type: 'number', min: '0', placeholder: 'by key' })),
      ),
      field('Value', textArea('value', { rows: 6 })),
      el('div.row', subjectField(topic, 'key', names), subjectField(topic, 'value', names)),
      field('Headers', textArea('headers', { rows: 2 }), 'NAME: VALUE, one on each line.'),
      checkbox('No value: a tombstone, which deletes the key from a compacted topic', 'tombstone'),
    ],
    async run({ value, headers, ...values }) {
      const header = linesOf(headers).map((line) => line.replace(/\s*:\s*/, ':'));
      const sent = await ask(withQuery(recordsPath(topic), { ...values, header }), { method: 'POST', body: value });
      document.querySelector('.browser')?.dispatchEvent(new Event('changed'));
      return `Written to partition ${sent.partition} at offset ${sent.offset}.`;
    },
  });
}
