/**
 * The newest state of the cluster that the proxy has seen, to notice when the cluster was restored from a backup.
 *
 * A restored cluster may have another id. If it has the same, its revision or its term has gone back. Only a linearizable
 * answer proves that, because a single member may just be behind.
 */
import type { ResponseHeader } from '../../../gen/api.js';

export interface Position {
  readonly clusterId: bigint;
  readonly revision: number;
  readonly raftTerm: number;
}

export class History {
  readonly #replaced: () => void;
  #newest: Position = { clusterId: 0n, revision: 0, raftTerm: 0 };

  /** `replaced` is called when the history that the proxy has seen is not that of the cluster any more. */
  constructor(replaced: () => void) {
    this.#replaced = replaced;
  }

  /** Returns a value that stays as it is, so that a later answer can be compared with it. */
  get newest(): Position {
    return this.#newest;
  }

  /** Takes the header of any response. Returns false if it comes from another cluster than those before. */
  saw(header: ResponseHeader | undefined): boolean {
    // etcd's proxy sends some responses with an empty header.
    if (header === undefined || header.clusterId === 0n) return true;
    const { clusterId, revision, raftTerm } = this.#newest;
    if (clusterId !== 0n && header.clusterId !== clusterId) {
      this.#replace(header);
      return false;
    }
    this.#newest = {
      clusterId: header.clusterId,
      revision: Math.max(revision, header.revision),
      raftTerm: Math.max(raftTerm, header.raftTerm),
    };
    return true;
  }

  /** Takes the header of a linearizable answer. `before` is what `newest` was when the request was sent. */
  confirmed(header: ResponseHeader | undefined, before: Position): void {
    // Otherwise, another answer has shown the restore meanwhile.
    const isCurrent = !isBehind(this.#newest, before);
    if (header !== undefined && isCurrent && isBehind(header, before)) this.#replace(header);
    else this.saw(header);
  }

  #replace({ clusterId, revision, raftTerm }: Position): void {
    this.#newest = { clusterId, revision, raftTerm };
    this.#replaced();
  }
}

export const isBehind = (position: Position, other: Position): boolean =>
  position.revision < other.revision || position.raftTerm < other.raftTerm;
