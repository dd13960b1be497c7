// @ts-check
/** The site's sidebar, which follows the table in `docs/README.md`. Pages that the table omits are listed after it. */
import { posix } from 'node:path';
import { pages, sitePathOf, textOf } from './pages.js';

const contents = 'docs/README.md';

export function sidebar() {
  const listed = [...textOf(contents).matchAll(/^\| (.*?) +\|(.*)/gm)].flatMap(([, group = '', cell = '']) =>
    [...cell.matchAll(/\[([^\]]+)\]\(([^):#]+\.md)\)/g)].map(([, text = '', target = '']) => ({
      group,
      text,
      page: posix.join('docs', target),
    })),
  );
  const shown = ['README.md', 'README.zh-CN.md', contents, ...listed.map(({ page }) => page)];
  const others = pages
    .filter((page) => !shown.includes(page))
    .map((page) => ({ group: groupOf(page), text: titleOf(page), page }))
    .sort((a, b) => a.group.localeCompare(b.group, 'en'));
  const entries = [...listed, ...others];
  return [...new Set(entries.map(({ group }) => group))].map((name, position) => ({
    text: name,
    collapsed: position > 0,
    items: entries
      .filter(({ group }) => group === name)
      .map(({ text, page }) => ({ text, link: sitePathOf(page).replace(/(?<=\/)index\.md$/, '') })),
  }));
}

/** @param {string} page */
function groupOf(page) {
  if (page.startsWith('docs/internals/decisions/')) return 'Design decisions';
  return page.startsWith('examples/') ? 'Examples' : 'More';
}

/** @param {string} page */
function titleOf(page) {
  return /^# (.*)/m.exec(textOf(page))?.[1]?.replaceAll('`', '') ?? page;
}
