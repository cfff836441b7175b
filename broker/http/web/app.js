// Shows the page that the address names, and keeps it fresh.
// A page is { title, path, everyMs, content, show(answer) }: show() gets the JSON of `path` again and again.
import { groupPage, groupsPage, linksPage, topicPage, topicsPage } from './lists.js';
import { overviewPage } from './overview.js';
import { ask, el, fill } from './parts.js';

const [main, trouble, live, updated, json] = ['main', '#trouble', '#live', '#updated', '#json'].map((s) => document.querySelector(s));
let current, timer;

function decoded(name) {
  try {
    return decodeURIComponent(name);
  } catch {
    return name;
  }
}

function pageOf(section, name) {
  if (section === 'topics') return name ? topicPage(decoded(name)) : topicsPage();
  if (section === 'groups') return name === undefined ? groupsPage() : groupPage(decoded(name));
  return section === 'links' ? linksPage() : overviewPage();
}

function showTrouble(text) {
  if (trouble.textContent !== text) trouble.textContent = text;
  trouble.hidden = !text;
  main.classList.toggle('stale', Boolean(text));
}

async function refresh() {
  const page = current;
  if (page.isAsking) return;
  clearTimeout(timer);
  page.isAsking = true;
  const answer = await ask(page.path).catch((error) => error);
  page.isAsking = false;
  if (page !== current) return;
  timer = setTimeout(refreshIfWatched, page.everyMs);
  main.querySelector('.loading')?.remove();
  showTrouble(answer instanceof Error ? answer.message : '');
  if (answer instanceof Error) return;
  page.show(answer);
  updated.textContent = `As of ${new Date().toLocaleTimeString()}`;
}

// A tab that nobody looks at costs the cluster nothing.
function refreshIfWatched() {
  if (live.checked && !document.hidden) refresh();
}

function open() {
  const [, section = 'overview', name] = location.hash.match(/^#(topics|groups|links)(?:\/(.*))?$/) ?? [];
  current = pageOf(section, name);
  document.title = `${current.title} · Skiff`;
  for (const a of document.querySelectorAll('nav a')) a.setAttribute('aria-current', a.hash === `#${section}`);
  json.href = current.path;
  updated.textContent = '';
  showTrouble('');
  fill(main, el('h1', current.title), current.content, el('p.soft.loading', 'Asking the cluster…'));
  refresh();
}

addEventListener('hashchange', () => {
  open();
  main.focus({ preventScroll: true });
});
document.addEventListener('visibilitychange', refreshIfWatched);
live.addEventListener('change', refreshIfWatched);
open();
