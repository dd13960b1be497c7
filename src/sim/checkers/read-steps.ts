/**
 * Checks each linearizable read of a process at the moment when the member lets it go on. A response shows a wrong
 * confirmation only if another leader has committed a write in the meantime.
 */
import type { SimHost } from '../machine/host.js';
import { rule } from './checker.js';
import type { Model } from './model.js';
import type { ClusterFacts, RaftSteps } from './raft-steps.js';

export class ReadSteps {
  readonly #host: SimHost;
  readonly #raft: RaftSteps;
  readonly #cluster: ClusterFacts & { readonly model: Model };

  constructor(host: SimHost, raft: RaftSteps, cluster: ClusterFacts & { readonly model: Model }) {
    this.#host = host;
    this.#raft = raft;
    this.#cluster = cluster;
    const { member } = host.assembled;
    const { readIndex } = member;
    member.readIndex = (waiter) => {
      const { checkQuorum, checkApplied } = this.#arrives();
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

  /** Called after each step. The services skip `readIndex` while the member says that it needs no confirmation. */
  look(): void {
    const { member, mode } = this.#host.assembled;
    if (!member.readsNow || mode.current !== 'running') return;
    const { checkQuorum, checkApplied } = this.#arrives();
    checkQuorum();
    checkApplied();
  }

  #arrives() {
    const { member } = this.#host.assembled;
    const [arrival, { applied }] = [this.#cluster.now(), this.#cluster.model];
    const name = () => `member ${member.memberId.toString(16)}`;
    this.#raft.countResponses();
    return {
      checkQuorum: () =>
        rule(
          this.#raft.readsConfirmed.step > arrival.step,
          () => `${name()} confirms a read in term ${member.term} without a quorum since it arrived`,
        ),
      checkApplied: () =>
        rule(member.applied >= applied, () => `${name()} confirms a read at ${member.applied}, before ${applied}`),
    };
  }
}
