// @ts-check
/**
 * `node tools/docs/tables.js`: updates the generated tables in the references of the API, commands and metrics. Run
 * `npx tsc -b` first.
 *
 * A comment such as `<!-- table: service quorate.History -->` marks each table. Its rows come from the code, except for the column
 * `description`: that is written in the page itself and kept, because the help texts in the code are mostly etcd's.
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.js';
import { errorTable, methodTable, pathTable, serviceTable } from './api-tables.js';
import { textOf } from './code-blocks.js';
import { commandTable } from './command-tables.js';
import { metricTable } from './metric-tables.js';

/**
 * @typedef {object} Table
 * @property {string[]} head
 * @property {string[][]} rows Without their descriptions.
 */

export const pagesWithTables = ['v3-api', 'json-api', 'commands', 'metrics'].map((name) => `docs/reference/${name}.md`);

/** @type {Record<string, (args: string[], page: string) => Table>} */
const kinds = {
  methods: methodTable,
  service: serviceTable,
  errors: errorTable,
  paths: pathTable,
  commands: commandTable,
  metrics: metricTable,
};

/** @type {(cells: string[]) => string} */
const line = (cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |\n`;

/**
 * A row is identified by its first code span, and by that of the last bold row: a flag by its name and its command.
 *
 * @type {(rows: string[][]) => string[]}
 */
function keysOf(rows) {
  let owner = '';
  return rows.map(([cell = '']) => {
    const name = cell.split('`')[1] ?? '';
    if (cell.startsWith('**')) owner = name;
    return `${owner} ${name}`;
  });
}

/** @type {(table: Table, before: string) => string} */
function markdownOf({ head, rows }, before) {
  const old = (before.match(/^\|.*/gm) ?? []).slice(2).map((row) => row.split(/(?<!\\)\|/).slice(1, -1));
  const descriptions = new Map(
    keysOf(old.map((cells) => cells.map((cell) => cell.trim()))).map((key, i) => [key, old[i]?.at(-1)?.trim()]),
  );
  const described = keysOf(rows).map((key, i) => [
    ...(rows[i] ?? []),
    descriptions.get(key)?.replaceAll('\\|', '|') ?? '',
  ]);
  return [head, head.map(() => '---'), ...(head.at(-1) === 'description' ? described : rows)].map(line).join('');
}

/** @type {(page: string) => string} */
export const updated = (page) =>
  page.replace(/^<!-- table: (\w+) ?(.*) -->\n\n((?:\|.*\n)*)/gm, (whole, kind, args, before) => {
    const table = kinds[kind]?.(args.split(' '), page);
    if (table === undefined) throw new Error(`there is no table of the kind ${kind}`);
    return `${whole.slice(0, whole.indexOf('\n'))}\n\n${markdownOf(table, before)}`;
  });

if (process.argv[1] === import.meta.filename) {
  for (const page of pagesWithTables) writeFileSync(join(root, page), updated(textOf(page)));
  const biome = join(root, 'node_modules', '@biomejs', 'biome', 'bin', 'biome');
  execFileSync(process.execPath, [biome, 'format', '--write', ...pagesWithTables], { cwd: root, stdio: 'inherit' });
}
