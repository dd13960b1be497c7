/** Manages cluster membership. */
import { clusterService, type Member as MemberMessage } from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';
import { checkMemberOptions } from '../mistyped-options.js';
import { printable } from '../printable.js';

/** A member of the cluster. */
export interface Member {
  readonly id: bigint;
  /** Empty until the member has started for the first time. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  /** A learner receives all data, but does not vote. */
  readonly isLearner: boolean;
}

const memberOf = ({ ID, name, peerURLs, clientURLs, isLearner }: MemberMessage): Member =>
  printable({ id: ID, name, peerUrls: peerURLs, clientUrls: clientURLs, isLearner });

/** Manages the members of the cluster. Available as `etcd.cluster`. */
export class Cluster {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Lists the members. With `serializable`, one member responds from its local state, even without a leader. */
  async members({ serializable = false, ...options }: { serializable?: boolean } & CallOptions = {}) {
    const { members } = await this.#caller.call(clusterService.memberList, { linearizable: !serializable }, options);
    return members.map(memberOf);
  }

  /** Adds a member, which you must then start. It is safest to add it as a learner and promote it later. */
  async add(
    peerUrls: readonly string[],
    options: { readonly isLearner?: boolean } & CallOptions = {},
  ): Promise<Member> {
    checkMemberOptions(options);
    const request = { peerURLs: peerUrls, isLearner: options.isLearner };
    const { member } = await this.#caller.call(clusterService.memberAdd, request, options);
    return memberOf(member as MemberMessage);
  }

  async remove(id: bigint, options?: CallOptions): Promise<void> {
    await this.#caller.call(clusterService.memberRemove, { ID: id }, options);
  }

  /** Changes the peer URLs of a member. */
  async update(id: bigint, peerUrls: readonly string[], options?: CallOptions): Promise<void> {
    await this.#caller.call(clusterService.memberUpdate, { ID: id, peerURLs: peerUrls }, options);
  }

  /**
   * Promotes a learner to a voting member. Rejects with `learnerNotReady` if the learner has not yet caught up with the
   * leader.
   */
  async promote(id: bigint, options?: CallOptions): Promise<void> {
    await this.#caller.call(clusterService.memberPromote, { ID: id }, options);
  }
}
