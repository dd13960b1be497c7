/** `quoratectl snapshot save`: a copy of all data, which `quorateutl snapshot restore` turns into new members. */
import { visibleText } from '../../../base/text/visible-text.js';
import { requireRevision } from '../../../client/admin/snapshot-revision.js';
import { type OutputFile, writeOutput } from '../../../disk/offline/output-file.js';
import { diskWriteErrorOf } from '../../../disk/offline/tool-failure.js';
import { maintenanceService } from '../../../gen/api.js';
import type { Command } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { reportOfOutput } from '../../standard-output.js';
import { endpointsOf } from '../connect.js';
import { exitCode, Failure, goErrorText } from '../failure.js';
import { groups } from '../groups.js';
import { offlineFlags } from '../offline-commands.js';
import { inSession, type Session } from '../session.js';
import { ReceivedSnapshot } from './received-snapshot.js';
import { type SnapshotSource, snapshotSource, staleFlag } from './snapshot-source.js';

const example = `  # Save a snapshot of the local member
  quoratectl snapshot save backup.db

  # Save a snapshot of a member that requires client certificates
  quoratectl --endpoints=https://10.0.0.1:2379 --cacert=ca.crt --cert=root.crt --key=root.key snapshot save backup.db`;

const saveCommand: Command = {
  use: 'save <filename>',
  short: 'Stores an etcd node backend snapshot to a given file',
  example,
  streamsData: true,
  flags: [bool(staleFlag, "Save the member's own state without confirming that it is up to date; needs no quorum")],
  run: inSession(async (session) => {
    const path = session.onlyArgument('snapshot save expects one argument <filename>');
    session.configure();
    const endpoints = await endpointsOf(session);
    const source = await snapshotSource(session, endpoints);
    if (endpoints.length > 1) session.output.err(`Saving the snapshot of ${visibleText(source.endpoint)}\n`);
    const version = await writeOutput(path, (file) => receive(session, file, source)).catch((cause: unknown) => {
      throw new Failure(diskWriteErrorOf(path, cause)?.message ?? goErrorText(cause), exitCode.interrupted);
    });
    reportOfOutput(
      session.output,
      path,
      `Snapshot saved at ${path}\n${version === '' ? '' : `Server version ${version}\n`}`,
    );
  }),
};

/** Downloads the snapshot and returns the server's version, if reported. */
async function receive(session: Session, file: OutputFile, source: SnapshotSource): Promise<string> {
  // There is no default timeout, because downloading a large database can take a long time.
  const timeoutMs = session.isGiven('command-timeout') ? session.durationMs('command-timeout') : 0;
  const snapshot = new ReceivedSnapshot(file);
  let version: string | undefined;
  const options = { timeoutMs, endpoint: source.endpoint, requireLeader: !session.isOn(staleFlag) };
  for await (const response of session.responses(maintenanceService.snapshot, {}, options)) {
    requireRevision(response.header, source.revisionMin);
    // Check the free space first, so that a doomed download does not fill a disk that a member may share.
    if (version === undefined) file.requireSpace(response.blob.length + Number(response.remainingBytes));
    version ||= response.version;
    await snapshot.add(response.blob);
  }
  await snapshot.finish();
  return version ?? '';
}

/** A stub for a subcommand that etcdctl dropped after 3.5. It fails, whereas etcdctl prints its help and exits with 0. */
const movedCommand = (name: string): Command => ({
  use: `${name} <filename>`,
  short: 'Moved to quorateutl, because it works on files',
  flags: offlineFlags.get(`snapshot ${name}`) ?? [],
  isExtension: true,
  isHidden: true,
  async run(_args, _flags, output) {
    output.err(`Error: snapshot ${name} works on files, not on a cluster: use quorateutl snapshot ${name}\n`);
    return exitCode.badArguments;
  },
});

export const snapshotCommand: Command = {
  use: 'snapshot <subcommand>',
  short: 'Manages etcd node snapshots',
  example,
  group: groups.maintenance,
  flags: [],
  commands: [saveCommand, ...['restore', 'status'].map(movedCommand)],
};
