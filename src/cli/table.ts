/** Draws a table like etcd's tools do: headings centred and in capitals, cells aligned to the right. */
export function table(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = heads.map((head, i) => rows.reduce((most, row) => Math.max(most, row[i]?.length ?? 0), head.length));
  const line = (left: string, middle: string, right: string) =>
    `${left}${widths.map((width) => '─'.repeat(width + 2)).join(middle)}${right}\n`;
  const cells = (row: readonly string[], place: (text: string, width: number) => string) =>
    `│${widths.map((width, i) => ` ${place(row[i] ?? '', width)} `).join('│')}│\n`;
  const top = cells(
    heads.map((head) => head.toUpperCase()),
    centred,
  );
  const body = rows.map((row) => cells(row, (text, width) => text.padStart(width)));
  return `${line('┌', '┬', '┐')}${top}${line('├', '┼', '┤')}${body.join('')}${line('└', '┴', '┘')}`;
}

function centred(text: string, width: number): string {
  return text.padStart(text.length + Math.floor((width - text.length) / 2)).padEnd(width);
}
