// Takes records out of the page: to the clipboard, or to a file. Both get the lines that `skiff consume --json` writes and `produce` reads.
import { topicPath, withQuery } from './address.js';
import { ask } from './api.js';
import { counted } from './format.js';
import { toast } from './forms.js';
import { el, set } from './parts.js';
import { placeOf } from './record_parts.js';

/** @typedef {import('./record_view.js').View} View */
/** @typedef {{partition: number, offset: number, transaction?: string, line?: string, error?: string}} Line */

const REQUEST_RECORDS = 100;

/** Without HTTPS a browser has only the older way. @type {(text: string) => Promise<void>} */
export async function copyText(text) {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    const [before, area] = [document.activeElement, set(document.createElement('textarea'), { className: 'unseen', value: text })];
    document.body.append(area);
    area.select();
    const isCopied = document.execCommand('copy');
    area.remove();
    if (before instanceof HTMLElement) before.focus({ preventScroll: true });
    if (!isCopied) return toast('The browser does not let this page copy.', 'critical');
  }
  toast('Copied.');
}

/**
 * The node reads the records again, since the page may have only their beginnings.
 * @type {(view: View, records: any[]) => Promise<Line[]>}
 */
async function linesOf({ topic, decoders }, records) {
  /** @type {Line[]} */
  const lines = [];
  while (lines.length < records.length) {
    const places = records.slice(lines.length, lines.length + REQUEST_RECORDS).map(placeOf);
    lines.push(...(await ask(withQuery(topicPath(topic, 'lines'), { ...decoders, records: places.join(',') }))).records);
  }
  return lines;
}

/** @type {(line: Line) => string} */
const leftOut = ({ partition, offset, error }) => `Offset ${offset} of partition ${partition} is left out: ${error}.`;

/** @type {(view: View, record: any) => Promise<void>} */
export async function copyRecord(view, record) {
  const [answer] = await linesOf(view, [record]);
  return answer.line ? copyText(answer.line) : toast(leftOut(answer), 'critical');
}

/**
 * `records` come oldest first, so that `produce` keeps their order. Those that are not committed by now stay out, as they do for
 * `consume`. Returns what the user must know of the file.
 * @type {(view: View, records: any[]) => Promise<string[]>}
 */
export async function download(view, records) {
  const real = records.filter((record) => !record.marker);
  const answers = await linesOf(view, real);
  const committed = answers.filter(({ transaction }) => !transaction);
  const lines = committed.flatMap(({ line }) => line ?? []);
  const href = URL.createObjectURL(new Blob(lines));
  if (lines.length > 0) set(el('a'), { href, download: `${view.topic}.jsonl` }).click();
  URL.revokeObjectURL(href);
  if (lines.length === real.length) return [];
  const uncommitted = committed.length < real.length ? ['Records of aborted and open transactions are left out.'] : [];
  return [
    `The download has ${lines.length} of ${counted(real.length, 'record')}.`,
    ...uncommitted,
    ...committed.filter((each) => each.error).map(leftOut),
  ];
}
