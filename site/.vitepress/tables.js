// @ts-check
/** Makes tables fit the page, and makes each row that explains a message a result of the search. */
import { slug } from 'github-slugger';

/** @import { MarkdownRenderer } from 'vitepress' */

/** @param {MarkdownRenderer} md */
export function tables(md) {
  const render = md.renderer.render.bind(md.renderer);
  md.renderer.render = (...args) =>
    render(...args).replace(/<table.*?<\/table>/gs, (table) => withBreaks(withAnchors(table)));
}

/**
 * Browsers do not wrap a name such as `ETCD_LISTEN_CLIENT_URLS`, so it would push the last column out of sight.
 *
 * @type {(table: string) => string}
 */
const withBreaks = (table) =>
  table.replace(/(?<=<code>)[^<]{16,}/g, (code) => code.replace(/(?<=[_,.=/])(?=\w)/g, '<wbr>'));

/** @type {(row: string) => string[]} */
const cellsOf = (row) =>
  [...row.matchAll(/<t[dh]\b.*?>(.*?)<\/t[dh]>/gs)].map(([, cell = '']) => cell.replace(/<.*?>/g, ''));

/** @type {(table: string) => string} */
function withAnchors(table) {
  const headings = cellsOf(table.slice(0, table.indexOf('</thead>')));
  // The remedy is in a later column.
  const column = headings.slice(0, -1).findIndex((heading) => /^(message|what you see)\b/.test(heading));
  if (column < 0) return table;
  return table.replace(/<tr>(\s*<td.*?<\/tr>)/gs, (row, rest) => {
    const message = cellsOf(row)[column] ?? '';
    return `<tr id="message-${slug(message)}" data-message="${message}">${rest}`;
  });
}

/**
 * The search indexes a page by its headings, so this appends one for each such row. Readers never see this HTML.
 *
 * @type {(html: string) => string}
 */
export function withRowsAsSections(html) {
  const row = /<tr id="(.*?)" data-message="(.*?)">(.*?)<\/tr>/gs;
  const sections = [...html.matchAll(row)].map(
    ([, id, message, cells]) => `<h2>${message}<a href="#${id}"></a></h2>${cells}`,
  );
  return [html.replace(row, ''), ...sections].join('\n');
}
