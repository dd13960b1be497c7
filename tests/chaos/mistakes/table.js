// @ts-check
/** All mistakes, and their table in the manual. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../harness/programs.js';
import { misplaced } from './misplaced.js';
import { recovered } from './recovered.js';
import { rolledBack } from './rolled-back.js';
import { wiped } from './wiped.js';

/** @typedef {'kept' | 'rejected' | 'lost'} Outcome */

export const mistakes = [...wiped, ...misplaced, ...rolledBack, ...recovered];

const page = join(root, 'docs', 'reference', 'faults.md');
const table = /^\| mistake .*\n(\|.*\n)+/m;
export const totals = /Of these \d+ mistakes, \*\*\d+ are safe on Quorate, and \d+ on etcd\.\*\*/;

/** Returns the page, and the cells of each row of its table. */
export function readTable() {
  const text = readFileSync(page, 'utf8');
  const lines = table.exec(text)?.[0].trimEnd().split('\n').slice(2) ?? [];
  const rows = lines.map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
  return { text, rows };
}

/** @param {readonly (readonly string[])[]} rows */
export function totalsOf(rows) {
  const [ours, theirs] = [1, 2].map((column) => rows.filter((row) => !row[column]?.includes('lost')).length);
  return `Of these ${rows.length} mistakes, **${ours} are safe on Quorate, and ${theirs} on etcd.**`;
}

/**
 * Records the outcomes of Quorate and etcd. A mistake that was not run keeps its row.
 *
 * @param {readonly ReadonlyMap<string, Outcome>[]} outcomes
 */
export function writeTable(outcomes) {
  const { text, rows: recorded } = readTable();
  const rows = mistakes.map(({ what, accepted = '' }) => {
    const cells = outcomes.map((results, i) => {
      const outcome = results.get(what) ?? recorded.find(([first]) => first === what)?.[i + 1] ?? '';
      return outcome === 'lost' ? '**lost**' : outcome;
    });
    return [what, ...cells, accepted];
  });
  const header = ['mistake', 'Quorate', 'etcd', 'why no member can prevent it'];
  const widths = header.map((title, i) => Math.max(title.length, ...rows.map((row) => row[i]?.length ?? 0)));
  const lines = [header, widths.map((width) => '-'.repeat(width)), ...rows].map(
    (row) => `| ${row.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join(' | ')} |\n`,
  );
  writeFileSync(page, text.replace(table, lines.join('')).replace(totals, totalsOf(rows)));
}
