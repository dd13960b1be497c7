/** Answers the worker from the running member. This is all that backups do on the thread that serves clients. */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { text } from '../../base/bytes.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { backupStatusPath } from '../../http/backup-status.js';
import type { Assembled } from '../../member/assembly.js';
import { getRequest, type PeerAnswer } from '../../member/peers.js';
import type { DatabaseDump } from '../../member/snapshot/database-dump.js';
import { BackupError } from '../errors.js';
import { fingerprintOf } from '../fingerprint.js';
import { clusterOf } from '../format/names.js';
import type { MemberSource, PeerStatus, Position } from './source.js';
import { Timeline } from './timeline.js';

const peerTimeoutMs = 1000;
/** Each is less than a millisecond of work. */
const planBytes = 1 << 20;
const pieceBytes = 256 << 10;

export class LiveSource implements MemberSource {
  readonly timeline = new Timeline();
  readonly #assembled: Assembled;
  readonly #beginTurn: () => void;
  #marked = -1;
  #dump: DatabaseDump | undefined;
  #isStopping = false;

  constructor(assembled: Assembled, beginTurn: () => void) {
    this.#assembled = assembled;
    this.#beginTurn = beginTurn;
  }

  /** Called at the end of each turn, before its responses are sent. */
  readonly mark = (): void => {
    const { member, restoring } = this.#assembled;
    if (member.applied === this.#marked || restoring.active) return;
    this.#marked = member.applied;
    this.timeline.add(member.applied, member.revision, Date.now());
  };

  async position(afterIndex: number, waitMs: number): Promise<Position> {
    const askedMs = Date.now();
    this.#requireSound();
    const isConfirmed = await this.#confirm(waitMs);
    this.#requireSound();
    this.mark();
    const { newest } = this.timeline;
    const term = this.#assembled.storage.term(this.#marked);
    if (newest === undefined || typeof term !== 'number') throw new BackupError(receiving);
    return { ...newest, term, marks: this.timeline.after(afterIndex), confirmedMs: isConfirmed ? askedMs : 0 };
  }

  async peers(): Promise<readonly PeerStatus[]> {
    const { members, peers } = this.#assembled;
    const ask = (id: MemberId) =>
      new Promise<PeerStatus | undefined>((resolve) =>
        peers.ask(id, getRequest(backupStatusPath, peerTimeoutMs), (answer) => resolve(statusIn(id, answer))),
      );
    const connected = members.list().filter(({ id }) => peers.activeSinceMs(id) !== undefined);
    const statuses = (await Promise.all(connected.map(({ id }) => ask(id)))).filter((status) => status !== undefined);
    const { backup } = this.#assembled.counters;
    backup.suspectIndex = Math.max(backup.suspectIndex, ...statuses.map(({ suspectIndex }) => suspectIndex));
    return statuses;
  }

  async suspectIndex(): Promise<number> {
    return this.#assembled.counters.backup.suspectIndex;
  }

  async openSnapshot() {
    this.#closeDump();
    const { dump, timeMs } = await this.#betweenEntries(() => {
      this.#dump = this.#assembled.beginDump();
      return { dump: this.#openDump(), timeMs: Date.now() };
    });
    dump.whenLost(() => this.#closeDump());
    while (!this.#openDump().plan(planBytes)) await nextTurn();
    return { index: dump.index, revision: dump.revision, timeMs, sizeBytes: dump.sizeBytes };
  }

  async readSnapshot(): Promise<Uint8Array | undefined> {
    // The copy has a buffer of its own, which is handed to the worker.
    return this.#openDump().next(pieceBytes)?.slice();
  }

  async closeSnapshot(): Promise<void> {
    this.#closeDump();
  }

  fingerprint() {
    const { member, repair, store } = this.#assembled;
    return this.#betweenEntries(async () => {
      const mark = { index: member.applied, revision: member.revision, timeMs: Date.now() };
      const { resets } = store;
      const fingerprint = await fingerprintOf(this.#assembled, () => {
        this.#requireRunning();
        if (store.resets !== resets) throw new BackupError(receiving);
      }).catch((cause: unknown) => {
        // The hash reads all values, so it may be the first to find damage.
        repair.caught(cause);
        throw new BackupError(beingRepaired);
      });
      return { ...mark, fingerprint };
    });
  }

  /** The store is about to be closed. From now on, only the position and the peers can be asked for. */
  stop(): void {
    this.#isStopping = true;
    this.#closeDump();
  }

  #confirm(waitMs: number): Promise<boolean> | boolean {
    const { member } = this.#assembled;
    if (member.leader === noMember) return false;
    return new Promise((resolve) => {
      const late = setTimeout(resolve, waitMs, false).unref();
      const settle = (isConfirmed: boolean) => {
        clearTimeout(late);
        resolve(isConfirmed);
      };
      member.readIndex({ confirmed: () => settle(true), failed: () => settle(false) });
      this.#beginTurn();
    });
  }

  /** Calls `act` when no entry is partly applied. */
  async #betweenEntries<T>(act: () => T | Promise<T>): Promise<T> {
    for (;;) {
      this.#requireRunning();
      if (!this.#assembled.member.isApplying) return act();
      await sleep(1);
    }
  }

  #requireRunning(): void {
    if (this.#isStopping) throw new BackupError('the member is stopping');
    this.#requireSound();
  }

  #requireSound(): void {
    const { alarms, member, repair, restoring } = this.#assembled;
    if (repair.hasHalted) throw new BackupError(beingRepaired);
    if (restoring.active) throw new BackupError(receiving);
    if (alarms.list(AlarmType.CORRUPT).some(({ memberId }) => memberId === member.memberId))
      throw new BackupError('this member has the alarm CORRUPT, so its data is not backed up');
  }

  #openDump(): DatabaseDump {
    if (this.#dump !== undefined) return this.#dump;
    this.#requireRunning();
    throw new BackupError('the snapshot was given up, because the member needs the disk space that it held back');
  }

  #closeDump(): void {
    this.#dump?.close();
    this.#dump = undefined;
  }
}

const receiving = 'this member is receiving a snapshot from the leader';
const beingRepaired = 'this member is being repaired';

/** Members without backups answer with an empty object, and those of etcd with 404. */
export function statusIn(id: MemberId, answer: PeerAnswer | undefined): PeerStatus | undefined {
  if (answer?.status !== 200) return undefined;
  try {
    const { isWorking, chain, savedIndex, savedMs, verifiedMs, suspectIndex } = JSON.parse(text(answer.body));
    if (![savedIndex, savedMs, verifiedMs, suspectIndex].every(Number.isSafeInteger)) return undefined;
    if (typeof chain !== 'string' || (chain !== '' && clusterOf(chain) === undefined)) return undefined;
    return { id: idToHex(id), isWorking: isWorking === true, chain, savedIndex, savedMs, verifiedMs, suspectIndex };
  } catch {
    return undefined;
  }
}
