/** `quorateutl backup list`: lists the restorable revisions and times. It does not need the encryption key. */
import { type Chain, readChains } from '../../../backup/chain.js';
import { skewMs } from '../../../backup/coverage.js';
import { clusterOf, type HistoryPoint, markText, timeText } from '../../../backup/format/names.js';
import { coverageRows, endReasonOf, type Inventory, inventoryOf, timesOf } from '../../../backup/inventory.js';
import { suggestLocation } from '../../../backup/nearby-locations.js';
import { countText } from '../../../base/text/count-text.js';
import { printBytes } from '../../../base/text/go-text.js';
import { visibleJson, visibleLines, visibleText } from '../../../base/text/visible-text.js';
import { bool } from '../../flags.js';
import { table } from '../../table.js';
import { exitCode, fail } from '../failure.js';
import { backupSubcommand } from './subcommand.js';

interface ListedChain {
  readonly chain: Chain;
  readonly inventory: Inventory;
  readonly verifiedMs: number;
  /** All chains at the backup location. */
  readonly all: readonly Chain[];
}

export const listCommand = backupSubcommand(
  {
    use: 'list <location>',
    short: 'Lists the revisions and times that can be restored, and the gaps',
    flags: [bool('all-files', 'Look for missing files throughout a long chain, not only at its ends')],
  },
  async ({ repository, flags, output, choice }) => {
    const format = flags.get('write-out');
    if (format !== 'simple' && format !== 'json' && format !== 'table')
      return fail(output, exitCode.badFeature, 'backup list supports the output formats simple, table and json');
    const foreign: string[] = [];
    const chains: ListedChain[] = [];
    const options = {
      onForeign: (path: string) => void foreign.push(path),
      filesMax: flags.get('all-files') === 'true' ? Infinity : undefined,
    };
    const all = await readChains(repository, options.onForeign);
    for (const chain of all.filter(({ name }) => name.includes(choice.chain ?? ''))) {
      const inventory = await inventoryOf(repository, chain, options);
      chains.push({ chain, inventory, all, verifiedMs: await repository.verifiedMs(chain.name) });
    }
    if (format === 'json') output.out(`${visibleJson(JSON.stringify({ chains: chains.map(chainJson), foreign }))}\n`);
    else if (all.length === 0) output.out(`There is no backup in ${visibleText(repository.store.name)}.\n`);
    else if (chains.length === 0) output.out('No chain matches --chain.\n');
    else output.out(format === 'table' ? chainTable(chains) : visibleLines(chains.map(chainText).join('\n')));
    const advice = all.length === 0 ? await suggestLocation(repository.store) : '';
    if (advice !== '') output.err(`${visibleText(advice)}\n`);
    else if (format !== 'json') output.err(unknownFilesWarning(foreign));
    return 0;
  },
);

export function unknownFilesWarning(paths: readonly string[]): string {
  const shown = paths
    .slice(0, 10)
    .map((path) => `Warning: ${visibleText(path)} is not part of a backup, and is ignored\n`);
  return (
    shown.join('') +
    (paths.length > shown.length ? `Warning: ${paths.length - shown.length} more files are ignored\n` : '')
  );
}

const sizeOf = (files: readonly { readonly sizeBytes: number }[]): number =>
  files.reduce((bytes, { sizeBytes }) => bytes + sizeBytes, 0);

function chainText({ chain, inventory, verifiedMs, all }: ListedChain): string {
  const { name, info, snapshots } = chain;
  const { files, sizeBytes, unlisted } = inventory;
  const rows = [
    ...coverageRows(chain, inventory, all),
    ...(info === undefined ? [['BROKEN', 'chain.json is missing or damaged']] : []),
    ...(info?.reason ? [['began after', visibleText(info.reason)]] : []),
    ...(info?.keyId ? [['encrypted', `with key ID ${visibleText(info.keyId)}`]] : []),
    ['verified', verifiedMs === 0 ? 'never' : `${timeText(verifiedMs)}, for the state at that time`],
    ...snapshots.map((snapshot) => ['snapshot', `${markText(snapshot)}, ${printBytes(snapshot.sizeBytes)}`]),
    ['changes', `${unlisted ? 'about ' : ''}${countText(files, 'file')}, ${printBytes(sizeBytes)}`],
  ];
  return `chain ${name}\n${rows.map(([label = '', text]) => `  ${label.padEnd(12)} ${text}\n`).join('')}`;
}

function chainTable(chains: readonly ListedChain[]): string {
  const rows = chains.flatMap(({ chain, inventory: { ranges, unlisted }, all }) => [
    ...ranges.map(({ snapshot, end, gap, fork }) => [
      chain.name,
      ...[snapshot, end].flatMap(({ revision, timeMs }) => [String(revision), timeText(timeMs)]),
      fork ? 'two copies have written to it' : gap ? 'a file is missing' : unlisted ? 'not all files were checked' : '',
    ]),
    ...timesOf(chain, ranges, all).gaps.map(({ fromMs, toMs, reason }) => [
      chain.name,
      '',
      timeText(fromMs),
      '',
      timeText(toMs),
      `gap: ${reason}`,
    ]),
  ]);
  return table(['chain', 'from revision', 'from time', 'to revision', 'to time', 'error'], rows);
}

function chainJson({ chain, inventory, verifiedMs, all }: ListedChain) {
  const { name, info, snapshots, coverage, unreadable } = chain;
  const { ranges, files, sizeBytes, unlisted } = inventory;
  const { spans, gaps } = timesOf(chain, ranges, all);
  const markJson = ({ revision, timeMs }: HistoryPoint) => ({ revision, time: timeText(timeMs) });
  return {
    name,
    clusterId: clusterOf(name),
    ...info,
    verified: verifiedMs === 0 ? undefined : timeText(verifiedMs),
    ranges: ranges.map((range) => ({
      from: markJson(range.snapshot),
      to: markJson(range.end),
      error: endReasonOf(range),
    })),
    ...(coverage && {
      skewMs,
      times: spans.map(({ from, to, shortGaps }) => ({ from: markJson(from), to: markJson(to), shortGaps })),
      gaps: gaps.map(({ fromMs, toMs, reason }) => ({ from: timeText(fromMs), to: timeText(toMs), reason })),
    }),
    error: unreadable,
    notChecked: unlisted && { from: markJson(unlisted.from), to: markJson(unlisted.to) },
    snapshots: snapshots.map((file) => ({ ...markJson(file), path: file.path, sizeBytes: file.sizeBytes })),
    changeFiles: files,
    sizeBytes: sizeOf(snapshots) + sizeBytes,
  };
}
