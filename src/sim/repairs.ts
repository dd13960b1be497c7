/** Repairs on a simulated machine: its directory, and the process while raft does not run. `host/` has the real ones. */
import type { Bytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { crc32c } from '../base/crc32c.js';
import { silentLogger } from '../base/logger.js';
import type { Serve } from '../http/exchange.js';
import { stoppedPeerPort } from '../http/repair.js';
import { memberDefaults } from '../member/options.js';
import type { PeerAnswer, PeerRequest } from '../member/peers.js';
import { RepairDirectory } from '../member/repair/directory.js';
import { Rebuild, stoppedReport } from '../member/repair/rebuild.js';
import { snapFolderIn } from '../member/repair/replacement.js';
import type { Damage } from '../member/repair/status.js';
import type { Message } from '../wire/raftpb/types.js';
import { answerPeer, type PeerProcess } from './peer-process.js';
import { ReceivedDatabases } from './received.js';
import { dataDir, type SimWorld } from './world.js';

export const memberFolder = `${dataDir}/member`;
export const logFolder = `${memberFolder}/wal`;

/** Thrown by a start that finds damage. */
export class SimDamage extends Error {
  override readonly name = 'SimDamage';

  constructor(readonly damage: Damage) {
    super(`${damage.path}: ${damage.error}`);
  }
}

export function repairDirectoryOf(world: SimWorld): RepairDirectory {
  const { disk, options } = world;
  const files = { disk, checksum: crc32c, memberFolder, logFolder, segmentBytes: options.segmentBytes, walDir: '' };
  const clocks = { nowMs: () => world.nowMs * world.clockRate, wallMs: () => Math.floor(world.nowMs) };
  const directory = new RepairDirectory({ ...files, ...clocks, isEnabled: true, log: silentLogger, keepEtcdOut() {} });
  if (options.fault === 'voteNotCopied') directory.recordVote = () => {};
  if (options.fault === 'entriesNotKept') {
    const { replace } = directory;
    directory.replace = (log, losesEntries) => {
      const commit = log?.snapshot?.metadata.index ?? 0;
      replace.call(directory, log && { ...log, entries: [], hardState: { ...log.hardState, commit } }, losesEntries);
    };
  }
  return directory;
}

export class SimRebuild implements PeerProcess {
  /** Set when the process must end. */
  ending: 'repaired' | 'refused' | 'removed' | undefined;
  readonly #world: SimWorld;
  readonly #rebuild: Rebuild;
  readonly #databases: ReceivedDatabases;
  readonly #port: Serve;

  constructor(world: SimWorld, directory: RepairDirectory) {
    this.#world = world;
    this.#databases = new ReceivedDatabases(world.disk, snapFolderIn(directory.options));
    this.#port = stoppedPeerPort(() => stoppedReport(directory));
    this.#rebuild = new Rebuild({
      directory,
      peers: world.site.network.begin(this).peers,
      log: silentLogger,
      electionMs: memberDefaults.electionMs,
      done: (refusal) => {
        this.ending ??= refusal === undefined ? 'repaired' : 'refused';
      },
    });
  }

  get rate(): number {
    return this.#world.clockRate;
  }

  get clockMs(): number {
    return this.#world.nowMs * this.rate;
  }

  tick(): void {
    this.#rebuild.tick();
  }

  diskTurn(): boolean {
    return this.#world.disk.turn();
  }

  received(message: Message): void {
    this.#rebuild.received(message);
  }

  receivedSnapshot(message: Message, database: Bytes, done: () => void): void {
    check(message.snapshot !== undefined, 'a snapshot message carries one');
    this.#databases.keep(message.snapshot.metadata.index, database, () => {
      this.received(message);
      done();
    });
  }

  serve(request: PeerRequest, answer: (answer: PeerAnswer) => void): void {
    answerPeer(this.#port, request, answer);
  }

  isRemoved(): boolean {
    return false;
  }

  removedByPeer(): void {
    this.ending ??= 'removed';
    this.#rebuild.removedByPeer();
  }

  unreachable(): void {}
}
