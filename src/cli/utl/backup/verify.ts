/** `quorateutl backup verify`: reads every file, and restores the newest point of each chain. */
import { type Chain, gapText, runFrom, runsOf } from '../../../backup/chain.js';
import { BackupError } from '../../../backup/errors.js';
import { fingerprintOf } from '../../../backup/fingerprint.js';
import { infoPath } from '../../../backup/format/names.js';
import { requireChains } from '../../../backup/nearby-places.js';
import { Repository } from '../../../backup/repository.js';
import { requireReadable } from '../../../backup/restore/replay.js';
import { markText } from '../../../backup/restore/restore-point.js';
import { countText } from '../../../base/count-text.js';
import { visibleText } from '../../../base/visible-text.js';
import { withPoint } from '../../backup-reading.js';
import type { Output } from '../../command-tree.js';
import { exitCode, failed } from '../failure.js';
import { foreignWarning } from './list.js';
import { backupSubcommand } from './subcommand.js';

const readsAtOnce = 8;

export const verifyCommand = backupSubcommand(
  { use: 'verify <place>', short: 'Checks every file of a backup, and restores its newest point as a test', flags: [] },
  async ({ repository, output, choice }) => {
    const foreign: string[] = [];
    const all = await requireChains(repository, (path) => foreign.push(path));
    const chains = all.filter(({ name }) => name.includes(choice.chain ?? ''));
    output.err(foreignWarning(foreign));
    if (chains.length === 0) throw new BackupError('no chain matches --chain');
    const problems = new Set<string>();
    const keyId = repository.key?.id ?? '';
    const lastOfKey = chains.findLastIndex(({ info }) => info?.keyId === keyId);
    for (const [at, chain] of chains.entries()) {
      const { name, info } = chain;
      if (info === undefined || info.keyId === keyId || lastOfKey < 0)
        await verifyChain(repository, chain, problems, output);
      else if (info.keyId === '' && at < lastOfKey) {
        // Only older chains may be plain. A newer one would mean that the backup is no longer encrypted.
        output.err(`Warning: chain ${name} is from before the encryption, so it is checked without the key\n`);
        await verifyChain(new Repository(repository.store, undefined), chain, problems, output);
      } else problems.add(otherKeyText(name, info.keyId));
    }
    if (problems.size === 0) return 0;
    return failed(
      output,
      exitCode.failed,
      `the backup has problems:\n  ${[...problems].map(visibleText).join('\n  ')}`,
    );
  },
);

function otherKeyText(chain: string, keyId: string): string {
  const [state, key] =
    keyId === '' ? ['is not encrypted', 'no key'] : [`is encrypted with the key of id ${keyId}`, 'that key'];
  return `chain ${chain} ${state}, so it was not checked: verify it by itself, with --chain ${chain} and ${key}`;
}

async function verifyChain(repository: Repository, chain: Chain, problems: Set<string>, output: Output): Promise<void> {
  const { name, info, snapshots, changes } = chain;
  const passes = async (check: () => unknown) => {
    try {
      await check();
      return true;
    } catch (cause) {
      // A store that does not answer says nothing about its files.
      if (!(cause instanceof BackupError) || cause.name === 'S3Error') throw cause;
      problems.add(cause.message);
      return false;
    }
  };
  if (!(await passes(() => requireReadable(repository, { chain })))) return;
  if (info === undefined) problems.add(`${infoPath(name)} is missing or damaged`);
  for (const { gap } of runsOf(chain)) if (gap !== undefined) problems.add(gapText(gap));
  for (const snapshot of snapshots) await passes(() => drain(repository.readSnapshot(snapshot)));
  for (let at = 0; at < changes.length; at += readsAtOnce)
    await Promise.all(changes.slice(at, at + readsAtOnce).map((file) => passes(() => repository.readChanges(file))));
  const newest = snapshots.at(-1);
  if (newest === undefined) return void problems.add(`chain ${name} has no snapshot`);
  const point = {
    chain,
    target: { kind: 'latest' },
    runs: [runFrom(newest, chain)],
    unusable: [],
  } as const;
  await passes(() =>
    withPoint(repository, point, { output }, async (state) => {
      const { hash } = await fingerprintOf(state.parts);
      const read = `read ${countText(snapshots.length + changes.length, 'file')}`;
      output.out(
        `${name}: ${read}, restored ${markText(state)} with ${countText(state.keyCount, 'key')} and hash ${hash}\n`,
      );
    }),
  );
}

async function drain(pieces: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of pieces);
}
