/** `quorateutl snapshot`: describes a snapshot file, or creates a data directory from one. */
import { statSync } from 'node:fs';
import { faultText } from '../../base/fault.js';
import type { Parsed } from '../../base/go-text.js';
import type { Logger } from '../../base/logger.js';
import { parseMemberUrls } from '../../base/urls.js';
import { bootstrapMembers, type Named } from '../../cluster/initial.js';
import { type DatabaseStatus, databaseStatus } from '../../disk/database-status.js';
import { restoreDirectory } from '../../disk/restore-directory.js';
import { openLogger } from '../../host/open-logger.js';
import { resolverFor } from '../../net/resolve-urls.js';
import { BoltFault } from '../../wire/bolt/format.js';
import type { Command, FlagValues, Output } from '../command-tree.js';
import { on, text, uint } from '../flags.js';
import { isFormat } from '../formats.js';
import { printDatabaseStatus } from './database-status-text.js';
import { exitCode, failed } from './failure.js';
import { saveCommand } from './save-command.js';

const peerUrl = 'http://localhost:2380';

const statusCommand: Command = {
  use: 'status <filename>',
  short: 'Gets backend snapshot status of a given file',
  flags: [],
  async run(args, flags, output) {
    const [file] = args;
    if (file === undefined || args.length > 1) {
      return failed(output, exitCode.badArguments, 'snapshot status requires exactly one argument');
    }
    try {
      statSync(file);
    } catch (cause) {
      return failed(output, exitCode.failed, faultText(cause));
    }
    let status: DatabaseStatus;
    const format = flags.get('write-out') ?? '';
    if (!isFormat(format)) return failed(output, exitCode.badFeature, 'unsupported output format');
    try {
      status = databaseStatus(file);
    } catch (cause) {
      return failed(output, exitCode.failed, damageText(cause));
    }
    if (format === 'protobuf') return failed(output, exitCode.badFeature, 'protobuf not supported as output format');
    output.out(printDatabaseStatus(status, format));
    return 0;
  },
};

const restoreCommand: Command = {
  use: 'restore <filename> --data-dir {output dir} [options]',
  short: 'Restores an etcd member snapshot to an etcd directory',
  flags: [
    text('data-dir', 'Path to the output data directory'),
    text('wal-dir', 'Path to the WAL directory (use --data-dir if none given)'),
    text('initial-cluster', 'Initial cluster configuration for restore bootstrap', `default=${peerUrl}`),
    text(
      'initial-cluster-token',
      'Initial cluster token for the etcd cluster during restore bootstrap',
      'etcd-cluster',
    ),
    text(
      'initial-advertise-peer-urls',
      "List of this member's peer URLs to advertise to the rest of the cluster",
      peerUrl,
    ),
    text('name', 'Human-readable name for this member', 'default'),
    on('skip-hash-check', 'Ignore snapshot integrity hash value (required if copied from data directory)'),
    uint('initial-memory-map-size', 'Accepted for compatibility with etcdutl and ignored', '10737418240'),
    uint('bump-revision', 'How much to increase the latest revision after restore'),
    on(
      'mark-compacted',
      'Mark the latest revision after restore as the point of scheduled compaction (required if --bump-revision > 0, disallowed otherwise)',
    ),
    on('without-auth', 'Turn auth off in the restored data, for example because the password of root is lost'),
  ],
  async run(args, flags, output) {
    const [file] = args;
    if (file === undefined || args.length > 1) {
      return failed(output, exitCode.badArguments, 'snapshot restore requires exactly one argument');
    }
    const bumpRevision = Number(textOf(flags, 'bump-revision'));
    if (bumpRevision > 0 !== (textOf(flags, 'mark-compacted') === 'true')) {
      return failed(output, exitCode.badArguments, '--mark-compacted required if --revision-bump > 0');
    }
    if (!Number.isSafeInteger(bumpRevision))
      return failed(output, exitCode.badArguments, '--bump-revision is out of range');
    return restore(file, flags, bumpRevision, output);
  },
};

export const snapshotCommand: Command = {
  use: 'snapshot <subcommand>',
  short: 'Manages etcd node snapshots',
  flags: [],
  commands: [restoreCommand, saveCommand, statusCommand],
};

async function restore(file: string, flags: FlagValues, bumpRevision: number, output: Output): Promise<number> {
  const log = openLogger({ level: 'info', format: 'console', outputs: ['stderr'] });
  const named = await foundersOf(flags, log);
  if (!named.ok) return failed(output, exitCode.failed, named.why);
  const { own, members } = named.value;
  const dataDir = textOf(flags, 'data-dir') || `${textOf(flags, 'name')}.etcd`;
  const walDir = textOf(flags, 'wal-dir') || `${dataDir}/member/wal`;
  const skipHashCheck = textOf(flags, 'skip-hash-check') === 'true';
  const withoutAuth = textOf(flags, 'without-auth') === 'true';
  try {
    const options = { file, dataDir, walDir, own, founders: members, skipHashCheck, withoutAuth, bumpRevision, log };
    const refusal = await restoreDirectory(options);
    return refusal === undefined ? 0 : failed(output, exitCode.failed, refusal);
  } catch (cause) {
    return failed(output, exitCode.failed, cause instanceof BoltFault ? damageText(cause) : faultText(cause));
  }
}

async function foundersOf(flags: FlagValues, log: Logger): Promise<Parsed<Named>> {
  const urls = parseMemberUrls(textOf(flags, 'initial-advertise-peer-urls').split(','));
  if (!urls.ok) return urls;
  const local = {
    name: textOf(flags, 'name'),
    initialCluster: textOf(flags, 'initial-cluster'),
    token: textOf(flags, 'initial-cluster-token'),
    advertisePeerUrls: urls.value,
  };
  const initial = local.initialCluster.split(',').map((pair) => pair.slice(pair.indexOf('=') + 1));

  const resolve = await resolverFor([...urls.value, ...initial], {
    log,
    waitMs: 0,
    isEnough: (known) => bootstrapMembers(local, known).ok,
  });
  const found = bootstrapMembers(local, resolve);
  // The server's error begins with what it was doing. etcdutl leaves that part out.
  return found.ok ? found : { ok: false, why: found.why.replace(/^error setting up initial cluster: /, '') };
}

const textOf = (flags: FlagValues, name: string): string => flags.get(name) ?? '';

/** Reports a single fault, because what follows a damaged page cannot be checked. */
function damageText(cause: unknown): string {
  if (!(cause instanceof BoltFault)) return faultText(cause);
  if (cause.page === undefined) return cause.message;
  return `snapshot file integrity check failed. 1 errors found.\n${cause.message}`;
}
