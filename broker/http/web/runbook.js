// Shows docs/operate/runbook.md, which is built into the program. It knows only the Markdown that this file uses.
import { hrefOf } from './address.js';
import { anchor, el, fill, notice, set } from './parts.js';

/** @typedef {import('./parts.js').Child} Child */
/** @typedef {{title: string, slug: string, level: number, text: string}} Section */

/** The other pages of the manual are not built in, so a link to one only names it. @type {(text: string) => Child[]} */
function inline(text) {
  return text.split(/(`[^`]+`|\*\*[^*]+\*\*|\[[^\]]+\]\([^)]+\))/).map((part) => {
    const [, words, target] = part.match(/^\[([^\]]+)\]\(([^)]+)\)$/) ?? [];
    if (target?.startsWith('#')) return anchor(hrefOf('runbook', target.slice(1)), inline(words));
    if (target) return [inline(words), el('span.soft', ` (${target.replace(/^.*\/|#.*$/g, '')})`)];
    if (part.startsWith('`')) return el('code', part.slice(1, -1));
    return part.startsWith('**') ? el('strong', inline(part.slice(2, -2))) : part;
  });
}

/** @type {(text: string) => HTMLElement} */
function markdownTable(text) {
  const rows = text.split('\n').filter((_, i) => i !== 1);
  const cells = rows.map((row, i) =>
    row
      .split('|')
      .slice(1, -1)
      .map((cell) => el(i ? 'td.wide' : 'th', inline(cell.trim()))),
  );
  return el(
    'div.card.sheet',
    el(
      'table',
      el('thead', el('tr', cells[0])),
      el(
        'tbody',
        cells.slice(1).map((row) => el('tr', row)),
      ),
    ),
  );
}

/** @type {(text: string) => Child[]} */
function blocks(text) {
  return text.split(/(^```.*\n[^]*?^```$|^(?:\d+\.|-) .*(?:\n(?: {2,}.*)?$)*)/m).map((part) => {
    if (part.startsWith('```')) return set(el('pre.code', part.replace(/^```.*\n|\n```$/g, '')), { tabIndex: 0 });
    const [marker] = part.match(/^(\d+\.|-) /) ?? [];
    if (!marker)
      return part
        .split(/\n\n+/)
        .map((each) => each.trim())
        .filter(Boolean)
        .map(paragraph);
    const item = el('li', blocks(part.slice(marker.length).replaceAll(`\n${' '.repeat(marker.length)}`, '\n')));
    return marker === '- ' ? el('ul', item) : set(el('ol', item), { start: parseInt(marker) });
  });
}

/** @type {(text: string) => HTMLElement} */
const paragraph = (text) => (text.startsWith('|') ? markdownTable(text) : el('p', inline(text)));

/** @type {(text: string) => Section[]} */
function sectionsOf(text) {
  return text
    .replace(/<!--[^]*?-->/g, '')
    .split(/^(?=##+ )/m)
    .map((part) => {
      const [heading, marks = '#', title = ''] = part.match(/^(#+) (.*)\n/) ?? [''];
      const slug = title
        .toLowerCase()
        .replace(/[^\w -]/g, '')
        .replaceAll(' ', '-');
      return { title, slug, level: marks.length, text: part.slice(heading.length) };
    });
}

/** @type {(sections: Section[], slug?: string) => Child} */
function runbookView(sections, slug) {
  const chosen = sections.find((section) => section.slug === slug);
  const preface = sections.find((section) => section.level === 2);
  if (!chosen)
    return sections.map(({ title, slug, level, text }) => {
      return level > 2 ? el('div', anchor(hrefOf('runbook', slug), title)) : [level === 2 && el('h2', title), blocks(text)];
    });
  const more =
    preface && preface !== chosen && el('details', el('summary', `${preface.title}: variables and functions`), blocks(preface.text));
  return [el('h2', chosen.title), blocks(chosen.text), more];
}

/** @type {(slug?: string) => import('./parts.js').Page} */
export function runbookPage(slug) {
  const content = el('article.prose');
  fetch('web/runbook.md')
    .then((response) => response.text())
    .then((text) => fill(content, runbookView(sectionsOf(text), slug)))
    .catch(() => fill(content, notice('critical', 'This node does not answer. Any other node has the same runbook.')));
  return { title: 'Runbook', parent: slug !== undefined && anchor('#runbook', 'All alerts and jobs'), content };
}
