/**
 * Compares the data of all members while somebody looks at them: a hash of each member's history, at one revision.
 *
 * A small database is hashed now. That takes 2 ms for a megabyte, in slices. For a large one, members remember the hashes
 * of their last compactions. Members that run etcd take part, too.
 */
import { idToHex, type MemberId } from '../../base/ids.js';
import type { Assembled } from '../../member/assembly.js';
import type { HashKvAnswer, KvHashing } from '../../member/background/kv-hashing.js';
import { askPeerHashes } from '../../member/background/peer-hashes.js';
import type { Compared } from './views.js';

const everyMs = 60_000;
/** What may be hashed so often: 130 ms of work. A key costs as much as 1,000 bytes. */
const smallBytes = 64 << 20;
const keyBytes = 1000;

export class DataComparison {
  /** Undefined until there was something to compare. */
  result: Compared | undefined;
  readonly #assembled: Assembled;
  readonly #hashing: KvHashing;
  #dueMs = 0;

  constructor(assembled: Assembled, hashing: KvHashing) {
    this.#assembled = assembled;
    this.#hashing = hashing;
  }

  /** Begins a comparison, unless the last one is recent. Its result is there some moments later. */
  refresh(): void {
    const { member, store, restoring } = this.#assembled;
    const nowMs = member.nowMs();
    if (nowMs < this.#dueMs || restoring.active) return;
    this.#dueMs = nowMs + everyMs;
    const isSmall = store.values.sizeInUseBytes() + store.index.liveKeys * keyBytes <= smallBytes;
    const revision = isSmall ? store.revision : store.hashes.all.at(-1)?.revision;
    if (revision !== undefined) this.#hashing.hashKv(revision, (own) => this.#askOthers(own));
  }

  #askOthers(own: HashKvAnswer): void {
    // Without any key, the hash depends on how far a compaction has come.
    if (!own.ok || own.ofNothing === true) return;
    const { member, members, peers, log } = this.#assembled;
    const { memberId, clusterId, requestTimeoutMs } = member;
    const connected = { list: () => members.list().filter(({ id }) => peers.activeSinceMs(id) !== undefined) };
    const { revision, compactRevision } = own;
    askPeerHashes({ memberId, clusterId, members: connected, peers, log, requestTimeoutMs }, revision, (answers) => {
      const hashes = new Map<MemberId, number>([[memberId, own.hash]]);
      for (const answer of answers)
        if (answer.kind === 'hash' && answer.hash.compactRevision === compactRevision)
          hashes.set(answer.id, answer.hash.hash);
      this.result = { revision, hashes: Object.fromEntries([...hashes].map(([id, hash]) => [idToHex(id), hash])) };
    });
  }
}
