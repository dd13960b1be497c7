/** The members, the removed IDs and the cluster version that a member must have after each entry, by etcd's rules. */
import { text } from '../../base/bytes.js';
import type { InternalRaftRequest } from '../../gen/etcdserverpb/raft_internal_pb.js';
import { memberDefaults } from '../../member/config/options.js';
import { decodeConfChange } from '../../raft/conf-change-codec.js';
import { type ConfChange, confChangeType, type Entry, entryType } from '../../wire/raftpb/types.js';
import { Timeline } from './timeline.js';

export interface ModelMember {
  readonly id: bigint;
  readonly name: string;
  readonly isLearner: boolean;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

export interface Membership {
  readonly members: readonly ModelMember[];
  readonly removed: readonly bigint[];
  readonly version: string | undefined;
}

/** The JSON in a membership change. */
interface ChangeContext {
  readonly name?: string;
  readonly isLearner?: boolean;
  readonly isPromote?: boolean;
  readonly peerURLs?: readonly string[] | null;
  readonly clientURLs?: readonly string[];
}

export class MembersModel extends Timeline<Membership> {
  /** The members' `--max-learners`. Set it before the first entry. */
  learnersMax: number = memberDefaults.learnersMax;

  constructor() {
    super({ members: [], removed: [], version: undefined });
  }

  apply(entry: Entry, request: InternalRaftRequest | undefined): void {
    const change = entry.type === entryType.normal ? undefined : decodeConfChange(entry);
    const { clusterMemberAttrSet: published, clusterVersionSet } = request ?? {};
    if (change !== undefined && 'nodeId' in change) this.set(entry.index, this.#withChange(change));
    if (clusterVersionSet !== undefined) this.set(entry.index, { ...this.now, version: clusterVersionSet.ver });
    if (published === undefined) return;
    const { name = '', clientUrls = [] } = published.memberAttributes ?? {};
    this.set(entry.index, this.#withUpdate(published.memberID, { name, clientUrls }));
  }

  /** Returns the membership after the change, or the current one if the change is rejected. */
  #withChange({ type, nodeId: id, context }: ConfChange): Membership {
    const { now } = this;
    const others = now.members.filter((member) => member.id !== id);
    const isKnown = others.length < now.members.length;
    if (type === confChangeType.removeNode)
      return isKnown ? { ...now, members: others, removed: [...now.removed, id] } : now;
    const details: ChangeContext = context === undefined ? {} : JSON.parse(text(context));
    const { name = '', isLearner = false, clientURLs: clientUrls = [] } = details;
    const peerUrls = details.peerURLs ?? [];
    const isUrlTaken = others.some((other) => other.peerUrls.some((url) => peerUrls.includes(url)));
    if (type === confChangeType.updateNode) return isUrlTaken ? now : this.#withUpdate(id, { peerUrls });
    if (details.isPromote === true) return this.#withUpdate(id, { isLearner: false });
    const exceedsLearnersMax = isLearner && others.filter((other) => other.isLearner).length >= this.learnersMax;
    if (isKnown || now.removed.includes(id) || isUrlTaken || exceedsLearnersMax) return now;
    return { ...now, members: [...others, { id, name, isLearner, peerUrls, clientUrls }] };
  }

  #withUpdate(id: bigint, change: Partial<ModelMember>): Membership {
    const { now } = this;
    return { ...now, members: now.members.map((member) => (member.id === id ? { ...member, ...change } : member)) };
  }
}
