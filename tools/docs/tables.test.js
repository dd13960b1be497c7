// Proves: the references of the API, commands and metrics are current, and describe every method, error, command and flag.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { methodDemands } from '../../dist/auth/demands.js';
import { nameOf } from '../../dist/cli/command-help.js';
import { errors } from '../../dist/wire/errors.js';
import { textOf } from './code-blocks.js';
import { programs } from './command-lines.js';
import { commandTable } from './command-tables.js';
import { pagesWithTables, updated } from './tables.js';

const texts = pagesWithTables.map(textOf);
const [api, , commands] = texts;

test('the tables are current: to update them, run `node tools/docs/tables.js`', () => {
  const unpadded = (text) => text.replace(/ +/g, ' ').replace(/-+/g, '-');
  for (const text of texts) equal(unpadded(text), unpadded(updated(text)));
});

test('every row has a description: write it in the page', () => {
  deepEqual(texts.join('').match(/^\|.*\| +\|$/gm), null);
});

test('an update keeps descriptions, drops stale rows and leaves new ones empty', () => {
  const before = '<!-- table: commands quoratectl lock elect -->\n\n| a |\n| - |\n';
  const rows = '| **`lock`** | A \\| B |\n| `--listen` | stale |\n| **`elect`** | C |\n| `--listen` | D |\n';
  const descriptions = [...updated(before + rows).matchAll(/.* \| (.*) \|$/gm)].map(([, last]) => last);
  deepEqual(descriptions.slice(2), ['A \\| B', '', 'C', 'D']);
});

test('what the page lists as shared with etcd gets no row, and must exist', () => {
  const page = (item) =>
    `<!-- shared: quoratectl -->\n\n- ${item}\n\n<!-- table: commands quoratectl lock elect -->\n\n`;
  const rowsOf = (item) => updated(page(item)).match(/(?<=^\| \**`)[\w-]+/gm);
  deepEqual(rowsOf('`lock`: `--ttl`'), ['elect', '--listen']);
  deepEqual(rowsOf('`lock`'), ['lock', '--ttl', 'elect', '--listen']);
  throws(() => rowsOf('`lock`: `--listen`'), /has no flag listen/);
  throws(() => rowsOf('`unlock`'), /has no command unlock/);
});

test('every method that a member serves is in a row or the table of its service', () => {
  const missing = Object.keys(methodDemands).filter((path) => {
    const [, service, method] = path.split('/');
    const rows = api.split('\n').filter((row) => row.startsWith(`| \`${service}\``));
    const table = api.split(`<!-- table: service ${service} -->\n\n`)[1]?.split('\n\n')[0] ?? '';
    return !rows.some((row) => row.includes(`\`${method}\``)) && !table.includes(`\n| \`${method}\``);
  });
  deepEqual(missing, []);
});

test('the errors that the methods list exist', () => {
  const named = [...api.matchAll(/Errors: ([^.|]*)/g)].flatMap(([, list]) => list.match(/\w+/g));
  ok(named.length > 0);
  deepEqual(
    named.filter((name) => !(name in errors)),
    [],
  );
});

test('every command and every global flag is in a table', () => {
  for (const [program, tree] of Object.entries(programs)) {
    const marked = [...commands.matchAll(new RegExp(`<!-- table: commands ${program} (.*) -->`, 'g'))];
    deepEqual(marked.flatMap(([, names]) => names.split(' ')).sort(), tree.commands.map(nameOf).sort());
    // A program whose global flags are all listed as shared needs no table of them.
    const marker = `<!-- table: commands ${program} -->`;
    ok(commands.includes(marker) || commandTable([program], commands).rows.length === 0, program);
  }
});
