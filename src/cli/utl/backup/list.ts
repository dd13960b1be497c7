/** `quorateutl backup list`: what can be restored. It needs no key. */
import { type Chain, gapText, readChains, runsOf } from '../../../backup/chain.js';
import { clusterOf, type Mark, timeText } from '../../../backup/format/names.js';
import { placeAdvice } from '../../../backup/nearby-places.js';
import { markText } from '../../../backup/restore/restore-point.js';
import { countText } from '../../../base/count-text.js';
import { printBytes } from '../../../base/go-text.js';
import { visibleJson, visibleLines, visibleText } from '../../../base/visible-text.js';
import { table } from '../../table.js';
import { exitCode, failed } from '../failure.js';
import { backupSubcommand } from './subcommand.js';

type Listed = Chain & { readonly verifiedMs: number };

export const listCommand = backupSubcommand(
  { use: 'list <place>', short: 'Lists the revisions and times that can be restored', flags: [] },
  async ({ repository, flags, output, choice }) => {
    const format = flags.get('write-out');
    if (format !== 'simple' && format !== 'json' && format !== 'table')
      return failed(output, exitCode.badFeature, 'backup list supports the output formats simple, table and json');
    const foreign: string[] = [];
    const chains: Listed[] = [];
    const all = await readChains(repository, (path) => foreign.push(path));
    for (const chain of all)
      if (chain.name.includes(choice.chain ?? ''))
        chains.push({ ...chain, verifiedMs: await repository.verifiedMs(chain.name) });
    if (format === 'json') output.out(`${visibleJson(JSON.stringify({ chains: chains.map(chainJson), foreign }))}\n`);
    else if (all.length === 0) output.out(`There is no backup in ${visibleText(repository.store.name)}.\n`);
    else if (chains.length === 0) output.out('No chain matches --chain.\n');
    else output.out(format === 'table' ? chainTable(chains) : visibleLines(chains.map(chainText).join('\n')));
    const advice = all.length === 0 ? await placeAdvice(repository.store) : '';
    if (advice !== '') output.err(`${visibleText(advice)}\n`);
    else if (format !== 'json') output.err(foreignWarning(foreign));
    return 0;
  },
);

export function foreignWarning(paths: readonly string[]): string {
  const shown = paths
    .slice(0, 10)
    .map((path) => `Warning: ${visibleText(path)} is not part of a backup, and is ignored\n`);
  return shown.join('') + (paths.length > shown.length ? `Warning: so are ${paths.length - shown.length} more\n` : '');
}

const sizeOf = (files: readonly { readonly sizeBytes: number }[]): number =>
  files.reduce((bytes, { sizeBytes }) => bytes + sizeBytes, 0);

function chainText(chain: Listed): string {
  const { name, info, snapshots, changes, verifiedMs } = chain;
  const runs = runsOf(chain);
  const rows = [
    ...runs.flatMap(({ snapshot, end, gap }) => [
      ['restores', `${markText(snapshot)} to ${markText(end)}`],
      ...(gap === undefined ? [] : [['BROKEN', gapText(gap)]]),
    ]),
    ...(runs.length === 0 ? [['restores', 'nothing, because it has no snapshot']] : []),
    ...(info === undefined ? [['BROKEN', 'chain.json is missing or damaged']] : []),
    ...(info?.reason ? [['began after', visibleText(info.reason)]] : []),
    ...(info?.keyId ? [['encrypted', `with the key of id ${visibleText(info.keyId)}`]] : []),
    ['verified', verifiedMs === 0 ? 'never' : timeText(verifiedMs)],
    ...snapshots.map((snapshot) => ['snapshot', `${markText(snapshot)}, ${printBytes(snapshot.sizeBytes)}`]),
    ['changes', `${countText(changes.length, 'file')}, ${printBytes(sizeOf(changes))}`],
  ];
  return `chain ${name}\n${rows.map(([label = '', text]) => `  ${label.padEnd(12)} ${text}\n`).join('')}`;
}

function chainTable(chains: readonly Listed[]): string {
  const rows = chains.flatMap((chain) =>
    runsOf(chain).map(({ snapshot, end, gap }) => [
      chain.name,
      ...[snapshot, end].flatMap(({ revision, timeMs }) => [String(revision), timeText(timeMs)]),
      gap === undefined ? '' : 'a file is missing',
    ]),
  );
  return table(['chain', 'from revision', 'from time', 'to revision', 'to time', 'error'], rows);
}

function chainJson(chain: Listed) {
  const { name, info, snapshots, changes, verifiedMs } = chain;
  const markJson = ({ revision, timeMs }: Mark) => ({ revision, time: timeText(timeMs) });
  return {
    name,
    clusterId: clusterOf(name),
    ...info,
    verified: verifiedMs === 0 ? undefined : timeText(verifiedMs),
    ranges: runsOf(chain).map(({ snapshot, end, gap }) => ({
      from: markJson(snapshot),
      to: markJson(end),
      error: gap && gapText(gap),
    })),
    snapshots: snapshots.map((file) => ({ ...markJson(file), path: file.path, sizeBytes: file.sizeBytes })),
    changeFiles: changes.length,
    sizeBytes: sizeOf(snapshots) + sizeOf(changes),
  };
}
