/** What the lifecycle needs of a simulated machine while no server runs: its files, and its peer port. */
import { type Bytes, equalBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { crc32c } from '../../base/crc32c.js';
import type { Logger } from '../../base/logger.js';
import { stoppedPeerPort } from '../../http/repair.js';
import type { Supervisor } from '../../member/lifecycle/supervisor.js';
import type { PeerAnswer, PeerRequest } from '../../member/peers/peers.js';
import { RepairDirectory } from '../../member/repair/directory.js';
import type { DamagedBlock, ExaminedValues, StoppedFiles } from '../../member/repair/examination.js';
import { decodeRevisions, encodeRevisions, type Row } from '../../member/repair/revisions.js';
import { appliedKey, finishedCompactionKey, readRecordedNumber } from '../../mvcc/buckets.js';
import type { Message } from '../../wire/raftpb/types.js';
import type { Disk, DiskFile } from '../../wire/wal/disk.js';
import type { SimDisk } from './disk.js';
import { answerPeer, type PeerProcess } from './peer-process.js';
import { ReceivedDatabases } from './received.js';
import { readError, rowsOf, type ValuesImage, valuesDamage } from './values.js';
import { dataDir, type SimWorld } from './world.js';

export const memberFolder = `${dataDir}/member`;
export const logFolder = `${memberFolder}/wal`;
const snapFolder = `${memberFolder}/snap`;

export function repairDirectoryOf(world: SimWorld, log: Logger, nowMs: () => number): RepairDirectory {
  const { disk, options } = world;
  const files = { disk, checksum: crc32c, memberFolder, logFolder, segmentBytes: options.segmentBytes, walDir: '' };
  const clocks = { nowMs, wallMs: () => Math.floor(world.nowMs) };
  const directory = new RepairDirectory({ ...files, ...clocks, isEnabled: true, log, keepEtcdOut() {} });
  const { replace } = directory;
  if (options.fault === 'voteNotCopied') directory.recordVote = () => {};
  if (options.fault === 'copyIsWitness') directory.recordCopy = () => {};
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

/** `later` runs something in the same process after a moment. */
export function stoppedFilesOf(world: SimWorld, later: (act: () => void) => void): StoppedFiles {
  return {
    uncachedDisk: readingOnly(world.disk),
    freeBytes: () => Number.POSITIVE_INFINITY,
    examineValues: (_reported, done) => later(() => done(examined(world))),
  };
}

function examined({ values: image, disk }: SimWorld): ExaminedValues {
  const none = {
    damagedBlocks: [],
    applied: 0,
    compacted: 0,
    newest: undefined,
    revisions: () => undefined,
    pages: () => [].values(),
  };
  if (image.failsRead()) return { ...none, damage: readError };
  if (!disk.list(`${snapFolder}/values`)?.length) return { ...none, damage: valuesDamage('the folder is missing') };
  const stored = image.load();
  const rows = rowsOf(stored);
  const readable = rows.filter(({ main }) => !image.badBlocks.has(main));
  const pages = () => [readable.slice(0, 20), readable.slice(20)].filter(({ length }) => length > 0).values();
  const newest = readable.findLast(({ sub }) => sub === 0);
  if (image.isDamaged) return { ...none, pages, newest, damage: valuesDamage('the catalog is damaged') };
  const bad = [...image.badBlocks.keys()].filter((main) => rows.some((row) => row.main === main));
  return {
    damage: bad.length === 0 ? undefined : valuesDamage(`block ${bad[0]} is damaged`),
    damagedBlocks: bad.map((main) =>
      damagedBlock(
        image,
        main,
        rows.filter((row) => row.main === main),
      ),
    ),
    applied: readRecordedNumber(stored, appliedKey),
    compacted: readRecordedNumber(stored, finishedCompactionKey),
    newest,
    revisions: ({ from, to }) => page(readable.filter(({ main }) => main >= from.main && main < to.main)),
    pages,
  };
}

const page = (rows: readonly Row[]) => ({ rows, isComplete: true, revision: 0, compacted: 0 });

function damagedBlock(image: ValuesImage, main: number, original: readonly Row[]): DamagedBlock {
  return {
    range: { from: { main, sub: 0 }, to: { main: main + 1, sub: 0 } },
    candidateFrom({ rows }) {
      const bytes = encodeRevisions(page(rows));
      const isProven = image.badBlocks.get(main) === 'flipped' && equalBytes(bytes, encodeRevisions(page(original)));
      return rows.length === original.length ? { bytes, isProven } : undefined;
    },
    rewrite(bytes) {
      for (const { sub, value } of decodeRevisions(bytes)?.rows ?? []) image.overwrite(main, sub, value);
      return image.badBlocks.delete(main);
    },
  };
}

export function readingOnly(disk: SimDisk): Disk {
  const none = () => {};
  const writes = { write: none, truncate: none, writeNow: none, truncateNow: none, syncNow: none };
  const file: DiskFile = { path: '', sizeBytes: 0, ...writes, close: none };
  const changes = { makeDirectoryNow: none, renameNow: none, removeNow: none, syncDirectoryNow: none };
  const later = { rename: none, remove: none, syncDirectory: none, soon: none };
  return { list: (path) => disk.list(path), read: (path) => disk.read(path), open: () => file, ...changes, ...later };
}

/** A process between two servers, as its peers see it. */
export class HaltedProcess implements PeerProcess {
  readonly #databases: ReceivedDatabases;

  constructor(
    private readonly world: SimWorld,
    private readonly supervisor: Supervisor,
  ) {
    this.#databases = new ReceivedDatabases(world.disk, snapFolder);
  }

  get rate(): number {
    return this.world.clockRate;
  }

  get clockMs(): number {
    return this.world.nowMs * this.rate;
  }

  tick(): void {}

  diskTurn(): boolean {
    return this.world.disk.turn();
  }

  received(message: Message): void {
    this.supervisor.received(message);
  }

  receivedSnapshot(message: Message, database: Bytes, done: () => void): void {
    check(message.snapshot !== undefined, 'a snapshot message carries one');
    if (this.supervisor.directory?.progress.status?.phase !== 'receiving') return;
    this.#databases.keep(message.snapshot.metadata.index, database, () => {
      this.received(message);
      done();
    });
  }

  serve(request: PeerRequest, answer: (answer: PeerAnswer) => void): void {
    answerPeer(stoppedPeerPort(this.supervisor), request, answer);
  }

  isRemoved(): boolean {
    return false;
  }

  removedByPeer(): void {
    this.supervisor.report({ kind: 'end', ending: { why: 'removed' } });
  }

  unreachable(): void {}
}
