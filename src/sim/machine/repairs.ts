/** What the lifecycle needs of a simulated machine while no server runs: its files, and its peer port. */

import { crc32c } from '../../base/hashes/crc32c.js';
import type { MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { DiskCounters } from '../../base/metrics/counters.js';
import { stoppedFiles } from '../../disk/scrub/stopped-files.js';
import type { Disk, DiskFile } from '../../formats/wal/disk.js';
import { haltedSnapshotStore } from '../../host/repair/repair-receiver.js';
import { stoppedPeerPort } from '../../http/repair.js';
import type { PeerRequest, PeerResponse } from '../../member/ports/peers.js';
import type { SnapshotInbox } from '../../net/peers/snapshot-inbox.js';
import { RepairDirectory } from '../../repair/damage/directory.js';
import type { OfflineFiles } from '../../repair/rebuild/examination.js';
import type { Supervisor } from '../../repair/supervisor.js';
import type { Message } from '../../wire/raftpb/types.js';
import type { SimDisk } from './disk.js';
import type { SimIo } from './io.js';
import { type PeerProcess, servePeer } from './peer-process.js';
import { snapshotInboxOf } from './storage.js';
import { dataDir, type SimWorld } from './world.js';

export const memberFolder = `${dataDir}/member`;
export const logFolder = `${memberFolder}/wal`;
export const snapFolder = `${memberFolder}/snap`;

export function repairDirectoryOf(world: SimWorld, log: Logger, nowMs: () => number): RepairDirectory {
  const { disk, options } = world;
  const files = { disk, checksum: crc32c, memberFolder, logFolder, segmentBytes: options.segmentBytes, walDir: '' };
  const clocks = { nowMs, wallMs: () => Math.floor(world.nowMs) };
  const directory = new RepairDirectory({ ...files, ...clocks, isEnabled: true, log, lockOutEtcd() {} });
  const { replace } = directory;
  if (options.fault === 'voteNotCopied' || options.fault === 'voteForgotten') directory.recordVote = () => {};
  if (options.fault === 'copyIsWitness') directory.recordIsCopy = () => {};
  if (options.fault === 'lastCopyDeleted')
    directory.replace = (replacement) => replace.call(directory, { ...replacement, isRedundant: true });
  if (options.fault === 'entriesNotKept')
    directory.replace = ({ log, ...rest }) => {
      const commit = log?.snapshot?.metadata.index ?? 0;
      replace.call(directory, {
        ...rest,
        log: log && { ...log, entries: [], hardState: { ...log.hardState, commit } },
      });
    };
  return directory;
}

export function stoppedFilesOf(io: SimIo): OfflineFiles {
  const files = stoppedFiles(io, { memberFolder, logFolder }, io.end);
  return { ...files, examineValues: (reported, done) => files.examineValues(reported, io.guard(done)) };
}

export function readOnlyDisk(disk: SimDisk): Disk {
  const none = () => {};
  const writes = { write: none, truncate: none, writeNow: none, truncateNow: none, syncNow: none };
  const file: DiskFile = { path: '', sizeBytes: 0, ...writes, close: none };
  const changes = { makeDirectoryNow: none, renameNow: none, removeNow: none, syncDirectoryNow: none };
  const later = { rename: none, remove: none, syncDirectory: none, defer: none };
  return { list: (path) => disk.list(path), read: (path) => disk.read(path), open: () => file, ...changes, ...later };
}

/** A process whose server is halted, as its peers see it. */
export class HaltedProcess implements PeerProcess {
  readonly snapshots: SnapshotInbox | undefined;

  constructor(
    private readonly world: SimWorld,
    readonly io: SimIo,
    private readonly supervisor: Supervisor,
  ) {
    const { directory } = supervisor;
    this.snapshots =
      directory && snapshotInboxOf(this, haltedSnapshotStore({ io, directory, counters: new DiskCounters() }));
  }

  get id(): MemberId {
    return this.world.placement.own.id;
  }

  get rate(): number {
    return this.world.clockRate;
  }

  get clockMs(): number {
    return this.world.nowMs * this.rate;
  }

  tick(): void {}

  received(message: Message): void {
    this.supervisor.received(message);
  }

  exportFiles(): undefined {}

  serve(request: PeerRequest, respond: (response: PeerResponse) => void): void {
    servePeer(stoppedPeerPort(this.supervisor), request, respond);
  }

  isRemoved(): boolean {
    return false;
  }

  removedByPeer(): void {
    this.supervisor.report({ kind: 'end', reason: { kind: 'removed' } });
  }

  unreachable(): void {}
}
