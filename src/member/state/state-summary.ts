import { memberMarker, storeLease } from '../../v2/marker-leases.js';
import type { ReplicatedState } from './replicated-state.js';

export interface StateStats {
  readonly revision: number;
  readonly compactedRevision: number;
  readonly authRevision: number;
  readonly keys: number;
  readonly leases: number;
  /** How many of `leases` are internal markers for the v2 store. */
  readonly internalLeases: number;
  /** The cluster has a v2 store, and this member does not. */
  readonly lacksV2: boolean;
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
}

type SummarizedState = Pick<ReplicatedState, 'store' | 'auth' | 'leases' | 'members' | 'v2'>;

/**
 * Reports figures about the replicated state. While a snapshot is being installed, it reports those from before,
 * because the half-loaded store would show revision 1 in headers and metrics.
 */
export class StateSummary {
  readonly #state: SummarizedState;
  #beforeInstall: StateStats | undefined;

  constructor(state: SummarizedState) {
    this.#state = state;
  }

  /** The revision for the header of a response. */
  get revision(): number {
    return this.#beforeInstall?.revision ?? this.#state.store.revision;
  }

  get stats(): StateStats {
    if (this.#beforeInstall !== undefined) return this.#beforeInstall;
    const { store, auth, leases, members, v2 } = this.#state;
    const internal = [storeLease, ...members.list().map(({ id }) => memberMarker(id))];
    return {
      revision: store.revision,
      compactedRevision: store.compactedRevision,
      authRevision: auth.revision,
      keys: store.index.liveKeys,
      leases: leases.size,
      internalLeases: internal.filter((id) => leases.has(id)).length,
      lacksV2: v2.state === 'lost',
      sizeBytes: store.values.sizeBytes(),
      sizeInUseBytes: store.values.sizeInUseBytes(),
    };
  }

  freeze(): void {
    this.#beforeInstall = this.stats;
  }

  unfreeze(): void {
    this.#beforeInstall = undefined;
  }
}
