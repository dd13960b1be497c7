/** A hash of the key-value history. Those computed by compactions are cached, and `HashKV` reuses them. */
export interface KvHash {
  readonly hash: number;
  /** The hash covers all history after this compacted revision. -1 if nothing was compacted yet. */
  readonly compactRevision: number;
  readonly revision: number;
  /**
   * True when no key was alive at `revision`. As in etcd, the hash then includes revisions that a compaction has yet to
   * drop, so members may differ.
   */
  readonly hasNoKeys?: boolean;
}

const hashesMax = 10;

export class CompactionHashes {
  #hashes: KvHash[] = [];

  /** Newest last. */
  get all(): readonly KvHash[] {
    return this.#hashes;
  }

  add(hash: KvHash): void {
    this.#hashes.push(hash);
    this.#hashes.sort((a, b) => a.revision - b.revision);
    if (this.#hashes.length > hashesMax) this.#hashes.shift();
  }

  at(revision: number): KvHash | undefined {
    return this.#hashes.find((hash) => hash.revision === revision);
  }

  clear(): void {
    this.#hashes = [];
  }
}
