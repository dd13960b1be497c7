/** `quoratectl du`: shows database usage by prefix. */

import { printBytes } from '../../../base/text/go-text.js';
import { visibleJson, visibleText } from '../../../base/text/visible-text.js';
import { amountText, type QuotaRow } from '../../../diagnosis/quotas.js';
import type { DiskUsage, Sizes } from '../../../http/ui-api/views.js';
import type { Command } from '../../command-tree.js';
import { uint } from '../../flags.js';
import { columns, table } from '../../table.js';
import { argumentBytes } from '../argument-bytes.js';
import { badArguments } from '../failure.js';
import { groups } from '../groups.js';
import { QuorateApi } from '../quorate-api.js';
import { inSession, type Session } from '../session.js';

/** Long enough for large databases: a member scans a few million revisions per second. */
const timeoutMsDefault = 120_000;
const headers = ['PREFIX', 'KEYS', 'LIVE', 'OLD REVISIONS', 'HISTORY', 'SHARE'];
const quotaHeaders = ['QUOTA OF', 'LIMIT', 'USED', 'MAX', 'SHARE', 'RULE'];

export const duCommand: Command = {
  use: 'du [prefix]',
  short: 'Shows keys, live bytes and history by prefix',
  long: `Shows keys, live bytes and history by prefix, the largest first. It counts only the keys that you have permission to read.

Deleting keys turns live bytes into history, and a compaction frees the history.`,
  group: groups.maintenance,
  isExtension: true,
  flags: [
    uint(
      'depth',
      'Number of path segments to group keys by. Keys without slashes are split at colons (default: 2, or 1 below a prefix)',
    ),
    uint('limit', 'Number of prefixes to show, at most 1000', '20'),
  ],
  run: inSession(async (session) => {
    const [prefix = '', ...rest] = session.args;
    if (rest.length > 0) throw badArguments('du takes at most one prefix');
    session.configure();
    const { format } = session;
    if (format === 'fields' || format === 'protobuf')
      throw badArguments('du supports the output formats simple, table and json');
    const encodedPrefix = Buffer.from(argumentBytes(prefix)).toString('hex').replace(/../g, '%$&');
    const depth = session.isGiven('depth') ? session.text('depth') : '';
    const path = `/quorate/du?under=${encodedPrefix}&depth=${depth}&limit=${session.text('limit')}`;
    const timeoutMs = session.isGiven('command-timeout') ? session.durationMs('command-timeout') : timeoutMsDefault;
    const sizes: DiskUsage = Object(await new QuorateApi(session, 'sizes').fetch('GET', path, timeoutMs));
    if (format === 'json') return session.print(`${visibleJson(JSON.stringify(sizes))}\n`);
    const print = (names: string[], rows: string[][]) =>
      format === 'table' ? table(names, rows) : columns(names, rows, 1);
    session.print(print(headers, rowsOf(sizes)) + hintFor(sizes, session));
    if (sizes.quotas?.length) session.print(`\n${print(quotaHeaders, sizes.quotas.map(quotaCells))}`);
  }),
};

const quotaCells = ({ tenant, limit, used, max, rule, warnOnly }: QuotaRow): string[] =>
  [
    tenant || '""',
    limit,
    amountText(limit, used),
    amountText(limit, max),
    `${Math.round((100 * used) / max)}%`,
    `${rule}${warnOnly ? ' (warns only)' : ''}`,
  ].map((cell) => visibleText(cell));

const limitMax = 1000;

/** Suggests `--depth` or `--limit` if most of the data falls in the "(others)" row. */
function hintFor({ others, total }: DiskUsage, session: Session): string {
  if (2 * (others.liveBytes + others.historyBytes) <= total.liveBytes + total.historyBytes) return '';
  const depth = session.isGiven('depth') ? session.number('depth') : 1;
  const advice =
    depth > 1
      ? ` Use --depth ${depth - 1} to group them.`
      : session.number('limit') < limitMax
        ? ' Raise --limit to see more.'
        : '';
  return `Most of the data is in many small prefixes.${advice}\n`;
}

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
