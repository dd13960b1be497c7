/** Tables for terminals. */
import { alignLeft, alignRight, widthOf } from '../base/text-width.js';

type Rows = readonly (readonly string[])[];

const widthsOf = (heads: readonly string[], rows: Rows): number[] =>
  heads.map((head, i) => rows.reduce((most, row) => Math.max(most, widthOf(row[i] ?? '')), head.length));

/** Draws a table like etcd's tools do: headings centred and in capitals, cells aligned to the right. */
export function table(heads: readonly string[], rows: Rows): string {
  const widths = widthsOf(heads, rows);
  const line = (left: string, middle: string, right: string) =>
    `${left}${widths.map((width) => '─'.repeat(width + 2)).join(middle)}${right}\n`;
  const cells = (row: readonly string[], place: (text: string, width: number) => string) =>
    `│${widths.map((width, i) => ` ${place(row[i] ?? '', width)} `).join('│')}│\n`;
  const top = cells(
    heads.map((head) => head.toUpperCase()),
    centred,
  );
  const body = rows.map((row) => cells(row, alignRight));
  return `${line('┌', '┬', '┐')}${top}${line('├', '┼', '┤')}${body.join('')}${line('└', '┴', '┘')}`;
}

function centred(text: string, width: number): string {
  return text.padStart(text.length + Math.floor((width - text.length) / 2)).padEnd(width);
}

/** One long cell overflows its column, instead of widening it for all rows. */
const columnWidthMax = 60;

/** Lines up columns without borders. Those from `firstNumber` on are aligned to the right. */
export function columns(heads: readonly string[], rows: Rows, firstNumber = heads.length): string {
  const widths = widthsOf(heads, rows).map((width) => Math.min(width, columnWidthMax));
  const padded = (cell: string, i: number) => (i < firstNumber ? alignLeft : alignRight)(cell, widths[i] ?? 0);
  return [heads, ...rows].map((row) => `${row.map(padded).join('  ').trimEnd()}\n`).join('');
}
