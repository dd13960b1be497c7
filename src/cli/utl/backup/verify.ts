/** `quorateutl backup verify`: reads every file, and restores the newest point of each chain. */

import type { Chain } from '../../../backup/chain.js';
import { BackupError } from '../../../backup/errors.js';
import { fingerprintOf } from '../../../backup/fingerprint.js';
import { infoPath, type StoredChanges } from '../../../backup/format/names.js';
import { endReasonOf, inventoryOf } from '../../../backup/inventory.js';
import { requireChains } from '../../../backup/nearby-locations.js';
import { Repository } from '../../../backup/repository.js';
import { pointAt, requireReadable } from '../../../backup/restore/restore-point.js';
import { countText } from '../../../base/text/count-text.js';
import { shellWord } from '../../../base/text/shell-word.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { stateText, withPoint } from '../../backup-reading.js';
import type { Output } from '../../command-tree.js';
import { texts } from '../../flags.js';
import { exitCode, fail } from '../failure.js';
import { unknownFilesWarning } from './list.js';
import { backupSubcommand } from './subcommand.js';

const readConcurrency = 8;

export const verifyCommand = backupSubcommand(
  {
    use: 'verify <location>',
    short: 'Checks every file in a backup and test-restores its latest point',
    flags: [
      texts('encryption-key-file', 'File containing the backup encryption key; repeat it for chains with other keys'),
    ],
  },
  async ({ repository, keys, output, choice }) => {
    const foreign: string[] = [];
    const all = await requireChains(repository, (path) => foreign.push(path));
    const chains = all.filter(({ name }) => name.includes(choice.chain ?? ''));
    output.err(unknownFilesWarning(foreign));
    if (chains.length === 0) throw new BackupError('no chain matches --chain');
    const problems = new Set<string>();
    const keyOf = ({ info }: Chain) => keys.find(({ id }) => id === info?.keyId);
    const hasKey = (chain: Chain) => (keys.length === 0 ? chain.info?.keyId === '' : keyOf(chain) !== undefined);
    const lastWithKey = chains.findLastIndex(hasKey);
    for (const [at, chain] of chains.entries()) {
      const { name, info } = chain;
      if (info === undefined || hasKey(chain) || lastWithKey < 0)
        await verifyChain(new Repository(repository.store, keyOf(chain) ?? repository.key), chain, problems, output);
      else if (info.keyId === '' && at < lastWithKey) {
        // Only older chains may be unencrypted. A newer one would mean that encryption has lapsed.
        output.err(`Warning: chain ${name} predates encryption, so it is checked without the key\n`);
        await verifyChain(new Repository(repository.store, undefined), chain, problems, output);
      } else problems.add(otherKeyText(name, info.keyId));
    }
    if (problems.size === 0) return 0;
    return fail(output, exitCode.failed, `the backup has problems:\n  ${[...problems].map(visibleText).join('\n  ')}`);
  },
);

function otherKeyText(chain: string, keyId: string): string {
  const [state, key] =
    keyId === '' ? ['is not encrypted', 'no key'] : [`is encrypted with key ID ${keyId}`, 'that key'];
  return `chain ${chain} ${state}, so it was not checked: verify it separately with --chain ${shellWord(chain)} and ${key}${keyId && ', or repeat --encryption-key-file'}`;
}

async function verifyChain(repository: Repository, chain: Chain, problems: Set<string>, output: Output): Promise<void> {
  const { name, info, snapshots, tail, unreadable } = chain;
  if (unreadable !== undefined) return void problems.add(unreadable);
  const runCheck = async (check: () => unknown) => {
    try {
      await check();
      return true;
    } catch (cause) {
      // An unreachable store is not evidence of a damaged file.
      if (!(cause instanceof BackupError) || cause.name === 'S3Error') throw cause;
      problems.add(cause.message);
      return false;
    }
  };
  if (!(await runCheck(() => requireReadable(repository, { chain })))) return;
  if (info === undefined) problems.add(`${infoPath(name)} is missing or damaged`);
  for (const snapshot of snapshots) await runCheck(() => drain(repository.readSnapshot(snapshot)));
  const batch: StoredChanges[] = [];
  const foreign: string[] = [];
  const flush = () => Promise.all(batch.splice(0).map((file) => runCheck(() => repository.readChanges(file))));
  const { ranges, files } = await inventoryOf(repository, chain, {
    filesMax: Infinity,
    onForeign: (path) => foreign.push(path),
    async visit(file) {
      if (batch.push(file) === readConcurrency) await flush();
    },
  });
  await flush();
  output.err(unknownFilesWarning(foreign));
  for (const error of ranges.map(endReasonOf)) if (error !== undefined) problems.add(error);
  if (ranges.at(-1)?.fork !== undefined) return;
  const point = tail && (await pointAt(repository, chain, { kind: 'index', index: tail.end.index }));
  if (point === undefined) return void problems.add(`chain ${name} has no snapshot`);
  await runCheck(() =>
    withPoint(repository, point, { output }, async (state) => {
      const { hash } = await fingerprintOf(state.parts);
      const read = `read ${countText(snapshots.length + files, 'file')}`;
      output.out(
        `${name}: ${read}, restored ${stateText(point, state)} with ${countText(state.keyCount, 'key')} and hash ${hash}\n`,
      );
    }),
  );
}

async function drain(pieces: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of pieces);
}
