// Browses the records of a topic by offset, time or key, and sends one.
import { ask, badge, counted, el, field, fill, notice, sentence, set, size } from './parts.js';

const PAGE_RECORDS = 20;
const SHORT_CHARACTERS = 400;
const TRANSACTION_STATES = {
  committed: ['good', 'committed'],
  aborted: ['critical', 'aborted'],
  pending: ['warning', 'in or after an open transaction'],
};

// ---- one record ----

function folded(text) {
  if (text.length <= SHORT_CHARACTERS) return el('pre', text);
  return [el('pre', text.slice(0, SHORT_CHARACTERS), '…'), el('details', el('summary', 'All of it'), el('pre', text))];
}

function bytesView(data) {
  if (!data) return el('em.soft', data == null ? 'null' : 'empty');
  if (typeof data === 'string') return folded(data);
  const bytes = Array.from(atob(data.base64), (c) => c.charCodeAt(0).toString(16).padStart(2, '0'));
  return [el('small.soft', `binary, ${size(bytes.length)}`), folded(bytes.join(' '))];
}

function recordView(record) {
  const entry = (title, ...view) => [el('dt', title), el('dd', view)];
  const time = record.timestamp == null ? 'no time' : new Date(record.timestamp).toLocaleString('sv'); // 2026-01-31 12:00:00
  const headerView = ({ key, value }) =>
    typeof key === 'string' && typeof value === 'string' ? folded(`${key}: ${value}`) : [bytesView(key), bytesView(value)];
  const head = el(
    'p.soft',
    `partition ${record.partition} · offset ${record.offset} · ${time}`,
    record.truncated && ' · too large to be shown whole',
    record.transaction && [` · producer ${record.producer_id} · `, badge(...TRANSACTION_STATES[record.transaction])],
  );
  if (record.marker) return el('article.record', head, el('em.soft', 'Marker: the end of a transaction. Consumers skip this offset.'));
  return el(
    'article.record',
    head,
    el(
      'dl',
      record.key != null && entry('key', bytesView(record.key)),
      entry('value', bytesView(record.value)),
      record.headers.map((header) => entry('header', headerView(header))),
    ),
  );
}

// ---- forms ----

const input = (name, properties) => set(el('input'), { name, autocapitalize: 'off', ...properties });
const queryOf = (parameters) => new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== ''));

function form(onSubmit, ...children) {
  const onsubmit = (event) => {
    event.preventDefault();
    onSubmit();
  };
  return set(el('form', children), { onsubmit });
}

function searchForm(topic, load) {
  const offset = input('offset', { type: 'number', min: 0, value: 0 });
  const time = input('time', { type: 'datetime-local', step: 1 });
  const key = input('key');
  const partition = input('partition', { type: 'number', min: 0, max: topic.partition_count - 1, placeholder: 'all' });
  const ways = [
    { title: 'Newest', query: () => ({ from: -PAGE_RECORDS }) },
    { title: 'Oldest', query: () => ({ from: 'earliest' }) },
    { title: 'From an offset', label: field('Offset', offset), query: () => ({ from: offset.value }) },
    { title: 'From a time', label: field('Your local time', time), query: () => ({ from: new Date(time.value).toISOString() }) },
    { title: 'With a key', label: field('Key', key), query: () => ({ from: 'earliest', key: key.value }) },
  ];
  const choice = set(el('select', ways.map((way) => el('option', way.title))), { name: 'way' });
  choice.onchange = () =>
    ways.forEach(({ label }, i) => {
      if (!label) return;
      label.hidden = i !== choice.selectedIndex;
      set(label.control, { required: true, disabled: label.hidden });
    });
  choice.onchange();
  const search = () => load({ ...ways[choice.selectedIndex].query(), partition: partition.value });
  return form(search, field('Which', choice), ways.map((way) => way.label), field('Partition', partition), el('button', 'Show'));
}

function sendForm(path, onSent) {
  const key = input('new-key');
  const value = set(el('textarea'), { name: 'new-value', rows: 3 });
  const outcome = set(el('div'), { role: 'status' });
  let isSending = false;
  async function send() {
    if (isSending) return;
    isSending = true;
    fill(outcome, el('p.soft', 'Sending…'));
    try {
      const sent = await ask(`${path}?${queryOf({ key: key.value })}`, { method: 'POST', body: value.value });
      fill(outcome, notice('good', `Written to partition ${sent.partition} at offset ${sent.offset}.`));
      onSent();
    } catch (error) {
      fill(outcome, notice('critical', error.message));
    }
    isSending = false;
  }
  const fields = [field('Key (optional)', key), field('Value', value), el('button', 'Send')];
  return el('details', el('summary', 'Send a record'), form(send, fields), outcome);
}

// ---- the browser ----

function resultView(query, answer, turnTo) {
  const isBackward = query.from < 0;
  const button = (title, change) => set(el('button', title), { onclick: () => turnTo({ ...query, ...change }) });
  const views = answer.records.map(recordView);
  return [
    answer.warnings.map((text) => notice('warning', sentence(text))),
    views.length > 0 && el('div.card.sheet', isBackward ? views.reverse() : views),
    el(
      'div.row',
      isBackward && answer.previous && button('Older', { to: answer.previous }),
      !isBackward && answer.more && button(query.key ? 'Search on' : 'Newer', { from: answer.next }),
    ),
  ];
}

function resultWords(query, answer) {
  const markers = answer.records.filter((record) => record.marker).length;
  const found = counted(answer.records.length - markers, 'record') + (markers ? ` and ${counted(markers, 'marker')}` : '');
  if (query.key) return `${found} with this key among ${counted(answer.scanned, 'record')} searched.`;
  return answer.records.length > 0 ? `${found}, the ${query.from < 0 ? 'newest' : 'oldest'} first.` : 'No records here.';
}

const switchedOff = (what, value) =>
  el('p.soft', `To ${what} records here, set `, el('code', `admin.http.records=${value}`), ' in the config of this node and restart it.');

export function recordBrowser(topic, path) {
  if (topic.records_access === 'off')
    return notice('plain', el('p', 'Records are not shown, because this port is unauthenticated.'), switchedOff('browse', 'read'));
  const status = set(el('p.soft'), { role: 'status', tabIndex: -1 });
  const results = el('div');
  let latest;

  async function load(query) {
    latest = query;
    status.textContent = 'Reading…';
    const answer = await ask(`${path}?${queryOf({ ...query, limit: PAGE_RECORDS, markers: 1 })}`).catch((error) => error);
    if (query !== latest) return;
    const hasFailed = answer instanceof Error;
    status.textContent = hasFailed ? 'Nothing was read.' : resultWords(query, answer);
    fill(results, hasFailed ? notice('critical', answer.message) : resultView(query, answer, turnTo));
  }

  function turnTo(query) {
    status.focus();
    load(query);
  }

  const search = searchForm(topic, load);
  const sender = topic.records_access === 'write' ? sendForm(path, () => load({ ...latest })) : switchedOff('send', 'write');
  load({ from: -PAGE_RECORDS });
  return [search, !topic.internal && sender, status, results];
}
