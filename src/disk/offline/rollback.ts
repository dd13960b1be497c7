/**
 * Lowers the data format of a stopped member, so that the previous release starts on it. Nothing is lost, because format
 * 3 only adds to format 2.
 *
 * Rule: the data changes first and the marks last, so the older release sees only a finished directory. After a kill at
 * any step, this release still starts on it, and the rollback can be repeated.
 */
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { checkFormat, formatFileOf, oldLockOf } from '../data-format.js';
import { hasGoDatabase } from '../go-data-dir.js';
import { valuesFolderOf } from '../member-folders.js';
import { syncFolderNow } from '../platform.js';
import { catalogIn } from '../values/catalog.js';
import { removeSummary } from '../values/catalog-migration.js';
import { settleReplacement } from '../values/replacement.js';
import { type VerifyOptions, verify } from './verify/verify.js';

export const previousFormat = 2;

/**
 * The names in `member/` that the previous release uses, or may ignore. An unknown one could be important, like
 * the mark of a repair, which keeps a member from voting.
 */
const harmlessNames = ['backup-verify', 'damaged', 'etcd-original', 'format', 'lock', 'pid', 'replaced', 'snap', 'wal'];
/** The previous release would let the copy of term and vote go stale, and could not use the reserve of disk space. */
const removedNames = ['format.tmp', 'identity', 'identity.tmp', 'repair.tmp', 'reserve'];

/** The directory must be locked. Returns false if it has an older format already. Throws before the first change. */
export async function rollBack(options: VerifyOptions): Promise<boolean> {
  const { dataDir } = options;
  const oldLock = oldLockOf(dataDir);
  const hasLockFolder = statSync(oldLock, { throwIfNoEntry: false })?.isDirectory() === true;
  if (checkFormat(dataDir) === undefined && !hasLockFolder && !hasGoDatabase(dataDir)) return false;
  const obstacle = obstacleTo(options);
  if (obstacle !== undefined) throw new Error(`${obstacle}; nothing was changed`);
  const values = valuesFolderOf(dataDir);
  settleReplacement(values);
  if (existsSync(catalogIn(values))) await removeSummary(catalogIn(values));
  const member = join(dataDir, 'member');
  for (const name of removedNames) rmSync(join(member, name), { recursive: true, force: true });
  syncFolderNow(member);
  if (hasLockFolder) rmSync(oldLock, { recursive: true });
  rmSync(formatFileOf(dataDir), { force: true });
  syncFolderNow(member);
  return true;
}

function obstacleTo(options: VerifyOptions): string | undefined {
  const { dataDir } = options;
  if (hasGoDatabase(dataDir)) return `${dataDir} has the database of a Go etcd, which needs no rollback`;
  const member = join(dataDir, 'member');
  const names = readdirSync(member).filter((name) => !name.startsWith('.'));
  if (names.includes('repair') || names.includes('replacing'))
    return `${dataDir} is being repaired: start the member, and let it finish first`;
  const unknown = names.find((name) => !harmlessNames.includes(name) && !removedNames.includes(name));
  if (unknown !== undefined)
    return `the older version would ignore ${join(member, unknown)}: if the file is yours, move it away`;
  // The older version finds less damage, and would serve what is left.
  const damage = verify(options).findings.find(({ severity }) => severity === 'damage');
  if (damage === undefined) return undefined;
  const advice =
    damage.part === 'log' && options.walDir === '' ? 'pass --wal-dir if the member has one, or run' : 'run';
  return `${damage.path}: ${damage.what}; ${advice} "quorateutl verify" to see what to do`;
}
