/**
 * Checks each linearizable read of a process at the moment when the member lets it proceed. Checking responses is not
 * enough: they reveal a bad confirmation only if another leader has committed a write meanwhile.
 */
import type { SimHost } from '../machine/host.js';
import { assert } from './checker.js';
import type { Model } from './model.js';
import type { ClusterContext, RaftSteps } from './raft-steps.js';

export class ReadSteps {
  readonly #host: SimHost;
  readonly #raft: RaftSteps;
  readonly #cluster: ClusterContext & { readonly model: Model };

  constructor(host: SimHost, raft: RaftSteps, cluster: ClusterContext & { readonly model: Model }) {
    this.#host = host;
    this.#raft = raft;
    this.#cluster = cluster;
    const { member } = host.assembled;
    const { readIndex } = member;
    member.readIndex = (waiter) => {
      const { checkQuorum, checkApplied } = this.#startRead();
      readIndex.call(member, {
        context: waiter.context,
        leaderConfirmed() {
          checkQuorum();
          waiter.leaderConfirmed?.();
        },
        confirmed() {
          checkQuorum();
          checkApplied();
          waiter.confirmed();
        },
        failed: (error) => waiter.failed(error),
      });
    };
  }

  /** Checks after each step that local reads are safe, because the services skip `readIndex` if `canReadLocally`. */
  check(): void {
    const { member, mode } = this.#host.assembled;
    if (!member.canReadLocally || mode.current !== 'running') return;
    const { checkQuorum, checkApplied } = this.#startRead();
    checkQuorum();
    checkApplied();
  }

  #startRead() {
    const { member } = this.#host.assembled;
    const [arrival, { applied }] = [this.#cluster.now(), this.#cluster.model];
    const name = () => `member ${member.memberId.toString(16)}`;
    this.#raft.updateLastQuorum();
    return {
      checkQuorum: () =>
        assert(
          this.#raft.readsConfirmed.step > arrival.step,
          () => `${name()} confirms a read in term ${member.term} without a quorum since it arrived`,
        ),
      checkApplied: () =>
        assert(member.applied >= applied, () => `${name()} confirms a read at ${member.applied}, before ${applied}`),
    };
  }
}
