/**
 * Revisions that long-running readers still need. Such readers are large ranges and hashes, which take several turns.
 *
 * A compaction is decided at once: `compactedRevision` moves, and new reads below it are refused. Its work, however,
 * waits while a reader is pinned below the target. The wait is limited to `waitMsMax` (`compaction.ts`), because a
 * client that stops reading must not keep history alive forever. After that, the readers in the way lose their
 * revision.
 */
export interface Pinned {
  /** The reader needs this revision, so a compaction to a higher one has to wait. */
  readonly pinnedRevision: number;
  /** Its memory, if that grows with the number of keys. */
  readonly heldBytes?: number;
  /** Called when the revision may be gone. The reader must not read any further. */
  lose(): void;
}

export class Pins {
  readonly #held = new Set<Pinned>();

  get size(): number {
    return this.#held.size;
  }

  get heldBytes(): number {
    let bytes = 0;
    for (const { heldBytes = 0 } of this.#held) bytes += heldBytes;
    return bytes;
  }

  add(reader: Pinned): void {
    this.#held.add(reader);
  }

  remove(reader: Pinned): void {
    this.#held.delete(reader);
  }

  /** True when a reader needs something that a compaction to `revision` would drop. */
  block(revision: number): boolean {
    for (const reader of this.#held) if (reader.pinnedRevision < revision) return true;
    return false;
  }

  /** Takes the revision away from all readers that are in the way of a compaction to `revision`. */
  lose(revision: number): void {
    for (const reader of this.#held) {
      if (reader.pinnedRevision >= revision) continue;
      this.#held.delete(reader);
      reader.lose();
    }
  }
}
