/** The flags that configure the restored member. */

import { parseMemberUrls } from '../../base/addresses/urls.js';
import type { Logger } from '../../base/logger.js';
import { type Parsed, parsed } from '../../base/text/go-text.js';
import { bootstrapMembers, type InitialCluster } from '../../cluster/initial.js';
import { oddNameError } from '../../disk/data-dir/new-directory.js';
import type { RestoreOptions } from '../../disk/offline/restore-directory.js';
import { openLogger } from '../../host/logging/open-logger.js';
import { bumpStep } from '../../mvcc/revision-bump.js';
import { resolverFor } from '../../net/resolve-urls.js';
import type { CommandFlag, FlagValues } from '../command-tree.js';
import { bool, text, uint } from '../flags.js';

const peerUrl = 'http://localhost:2380';

export const restoreFlags: readonly CommandFlag[] = [
  text('data-dir', 'Path to the output data directory'),
  text('wal-dir', 'Path to the WAL directory (use --data-dir if none given)'),
  text('initial-cluster', 'Initial cluster configuration for restore bootstrap', `default=${peerUrl}`),
  text('initial-cluster-token', 'Initial cluster token for the etcd cluster during restore bootstrap', 'etcd-cluster'),
  text(
    'initial-advertise-peer-urls',
    "List of this member's peer URLs to advertise to the rest of the cluster",
    peerUrl,
  ),
  text('name', 'Human-readable name for this member', 'default'),
  bool('skip-hash-check', 'Ignore snapshot integrity hash value (required if copied from data directory)'),
  uint('initial-memory-map-size', 'Accepted for compatibility with etcdutl and ignored', '10737418240'),
  uint('bump-revision', `How much to raise the revision; 0 keeps it and its history (default ${bumpStep})`),
  bool('mark-compacted', 'Accepted for compatibility with etcdutl; a raised revision is always marked compacted'),
  bool('without-auth', 'Turn auth off in the restored data, for example because the root password is lost'),
];

/** Returns `--bump-revision`, or undefined if the command should choose the amount. */
export function givenBump(flags: FlagValues, given: ReadonlySet<string>): Parsed<number | undefined> {
  const bump = given.has('bump-revision') ? Number(flags.get('bump-revision')) : undefined;
  if (bump !== undefined && !Number.isSafeInteger(bump)) return { ok: false, why: '--bump-revision is out of range' };
  if (given.has('mark-compacted') && (flags.get('mark-compacted') === 'true') !== (bump !== 0))
    return { ok: false, why: '--mark-compacted must match --bump-revision: use --bump-revision 0 to disable both' };
  return parsed(bump);
}

/** The line that reports a raised revision. */
export const bumpText = (bump: number): string =>
  `The revision is raised by ${bump}, and all earlier revisions are compacted.\n`;

export type RestoreTarget = Omit<RestoreOptions, 'file' | 'bumpRevision'>;

export async function restoreTarget(flags: FlagValues, given: ReadonlySet<string>): Promise<Parsed<RestoreTarget>> {
  if (given.has('data-dir') && stringFlag(flags, 'data-dir') === '')
    return { ok: false, why: '--data-dir is empty: name a directory, or omit the flag for NAME.etcd' };
  const log = openLogger({ level: 'info', format: 'console', outputs: ['stderr'] });
  const bootstrap = await initialClusterOf(flags, log);
  if (!bootstrap.ok) return bootstrap;
  const dataDir = stringFlag(flags, 'data-dir') || `${stringFlag(flags, 'name')}.etcd`;
  const walDir = stringFlag(flags, 'wal-dir') || `${dataDir}/member/wal`;
  const nameError = oddNameError(dataDir) ?? oddNameError(stringFlag(flags, 'wal-dir'));
  if (nameError !== undefined) return { ok: false, why: nameError };
  const skipHashCheck = stringFlag(flags, 'skip-hash-check') === 'true';
  const withoutAuth = stringFlag(flags, 'without-auth') === 'true';
  return parsed({
    dataDir,
    walDir,
    own: bootstrap.value.own,
    founders: bootstrap.value.members,
    skipHashCheck,
    withoutAuth,
    log,
  });
}

async function initialClusterOf(flags: FlagValues, log: Logger): Promise<Parsed<InitialCluster>> {
  const urls = parseMemberUrls(stringFlag(flags, 'initial-advertise-peer-urls').split(','));
  if (!urls.ok) return urls;
  const local = {
    name: stringFlag(flags, 'name'),
    initialCluster: stringFlag(flags, 'initial-cluster'),
    token: stringFlag(flags, 'initial-cluster-token'),
    advertisePeerUrls: urls.value,
  };
  const initial = local.initialCluster.split(',').map((pair) => pair.slice(pair.indexOf('=') + 1));

  const resolve = await resolverFor([...urls.value, ...initial], {
    log,
    waitMs: 0,
    canStop: (known) => bootstrapMembers(local, known).ok,
  });
  const found = bootstrapMembers(local, resolve);
  // Strip the server's error prefix, which etcdutl does not print.
  return found.ok ? found : { ok: false, why: found.why.replace(/^error setting up initial cluster: /, '') };
}

const stringFlag = (flags: FlagValues, name: string): string => flags.get(name) ?? '';
