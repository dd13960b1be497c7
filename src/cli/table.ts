/** Tables for terminals. */
import { alignLeft, alignRight, widthOf } from '../base/text/text-width.js';

type Rows = readonly (readonly string[])[];

const widthsOf = (headers: readonly string[], rows: Rows): number[] =>
  headers.map((header, i) => rows.reduce((max, row) => Math.max(max, widthOf(row[i] ?? '')), header.length));

/** Draws a table like etcd's tools do: headings centred and in capitals, cells aligned to the right. */
export function table(headers: readonly string[], rows: Rows): string {
  const widths = widthsOf(headers, rows);
  const line = (left: string, middle: string, right: string) =>
    `${left}${widths.map((width) => '─'.repeat(width + 2)).join(middle)}${right}\n`;
  const cells = (row: readonly string[], align: (text: string, width: number) => string) =>
    `│${widths.map((width, i) => ` ${align(row[i] ?? '', width)} `).join('│')}│\n`;
  const top = cells(
    headers.map((header) => header.toUpperCase()),
    centred,
  );
  const body = rows.map((row) => cells(row, alignRight));
  return `${line('┌', '┬', '┐')}${top}${line('├', '┼', '┤')}${body.join('')}${line('└', '┴', '┘')}`;
}

function centred(text: string, width: number): string {
  return text.padStart(text.length + Math.floor((width - text.length) / 2)).padEnd(width);
}

/** The maximum column width. A longer cell overflows instead of widening every row. */
const columnWidthMax = 60;

/** Formats columns without borders. Columns from index `firstNumericColumn` on are right-aligned. */
export function columns(headers: readonly string[], rows: Rows, firstNumericColumn = headers.length): string {
  const widths = widthsOf(headers, rows).map((width) => Math.min(width, columnWidthMax));
  const padded = (cell: string, i: number) => (i < firstNumericColumn ? alignLeft : alignRight)(cell, widths[i] ?? 0);
  return [headers, ...rows].map((row) => `${row.map(padded).join('  ').trimEnd()}\n`).join('');
}
