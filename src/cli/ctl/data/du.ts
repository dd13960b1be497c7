/** `quoratectl du`: shows database usage by prefix. */

import { printBytes } from '../../../base/go-text.js';
import { visibleJson, visibleText } from '../../../base/visible-text.js';
import type { DiskUsage, Sizes } from '../../../http/ui-api/views.js';
import type { Command } from '../../command-tree.js';
import { uint } from '../../flags.js';
import { table } from '../../table.js';
import { argumentBytes } from '../argument-bytes.js';
import { badArguments } from '../failure.js';
import { groups } from '../groups.js';
import { inSession } from '../session.js';
import { ViewApi } from '../view-api.js';

/** Long enough for large databases: a member scans a few million revisions per second. */
const timeoutMsDefault = 120_000;
const heads = ['PREFIX', 'KEYS', 'LIVE', 'OLD REVISIONS', 'HISTORY', 'SHARE'];

export const duCommand: Command = {
  use: 'du [prefix]',
  short: 'Shows keys, live bytes and history by prefix',
  long: `Shows keys, live bytes and history by prefix, the largest first. It counts only the keys that you have permission to read.

Deleting keys turns live bytes into history, and a compaction frees the history.`,
  group: groups.maintenance,
  isOwn: true,
  flags: [
    uint('depth', 'Number of path segments to group keys by (default: 2, or 1 below a prefix)'),
    uint('limit', 'Number of prefixes to show, at most 1000', '20'),
  ],
  run: inSession(async (session) => {
    const [prefix = '', ...rest] = session.args;
    if (rest.length > 0) throw badArguments('du takes at most one prefix');
    session.configure();
    const { format } = session;
    if (format === 'fields' || format === 'protobuf')
      throw badArguments('du supports the output formats simple, table and json');
    const under = Buffer.from(argumentBytes(prefix)).toString('hex').replace(/../g, '%$&');
    const depth = session.isGiven('depth') ? session.text('depth') : '';
    const path = `/quorate/du?under=${under}&depth=${depth}&limit=${session.text('limit')}`;
    const timeoutMs = session.isGiven('command-timeout') ? session.durationMs('command-timeout') : timeoutMsDefault;
    const sizes: DiskUsage = Object(await new ViewApi(session, 'sizes').ask('GET', path, timeoutMs));
    if (format === 'json') session.print(`${visibleJson(JSON.stringify(sizes))}\n`);
    else session.print((format === 'table' ? table : aligned)(heads, rowsOf(sizes)) + hintFor(sizes));
  }),
};

const hintFor = ({ others, total }: DiskUsage): string =>
  2 * (others.liveBytes + others.historyBytes) > total.liveBytes + total.historyBytes
    ? 'Most of the data is in many small prefixes. Use a lower --depth to group them.\n'
    : '';

function rowsOf({ prefixes, others, total }: DiskUsage): string[][] {
  const row = (name: string, { keys, liveBytes, oldRevisions, historyBytes }: Sizes) => {
    const share = (liveBytes + historyBytes) / Math.max(1, total.liveBytes + total.historyBytes);
    return [
      name,
      `${keys}`,
      printBytes(liveBytes),
      `${oldRevisions}`,
      printBytes(historyBytes),
      `${Math.round(100 * share)}%`,
    ];
  };
  return [
    ...prefixes.map((sizes) => row(visibleText(sizes.prefix), sizes)),
    ...(others.keys + others.oldRevisions > 0 ? [row('(others)', others)] : []),
    row('(total)', total),
  ];
}

function aligned(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = head.map((title, i) =>
    Math.min(60, Math.max(title.length, ...rows.map((row) => row[i]?.length ?? 0))),
  );
  const padded = (cell: string, i: number) => (i === 0 ? cell.padEnd(widths[i] ?? 0) : cell.padStart(widths[i] ?? 0));
  return [head, ...rows].map((row) => `${row.map(padded).join('  ')}\n`).join('');
}
