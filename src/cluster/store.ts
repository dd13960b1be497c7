/**
 * The membership store: the members of the cluster, the removed ids, and the cluster's version.
 *
 * This is replicated state, so it changes only when entries are applied. Each change returns records for the buckets
 * `members`, `members_removed` and `cluster`. The caller commits them together with the index of the entry.
 *
 * Invariant: a removed ID is never reused.
 */
import { type Bytes, text, utf8 } from '../base/bytes.js';
import { check } from '../base/check.js';
import { idToHex, type MemberId } from '../base/ids.js';
import { jsonText, parseJson } from '../base/text/json.js';
import { buckets, clusterVersionKey, downgradeKey } from '../mvcc/buckets.js';
import type { ErrorName } from '../wire/errors.js';
import { type ConfChange, confChangeType } from '../wire/raftpb/types.js';
import { type ChangeContext, decodeContext, decodeMember, encodeMember, type Member } from './member.js';

export type MembershipBucket = typeof buckets.members | typeof buckets.membersRemoved | typeof buckets.cluster;
/** A record to write, or to delete if it has no value. */
export type MembershipRecord = {
  readonly bucket: MembershipBucket;
  readonly key: string;
  readonly value: Bytes | undefined;
};
export type Downgrade = { readonly enabled: boolean; readonly targetVersion: string };

const noDowngrade: Downgrade = { enabled: false, targetVersion: '' };
const removedValue = utf8('removed');

export class MembershipStore {
  readonly #members = new Map<MemberId, Member>();
  readonly #removed = new Set<MemberId>();
  readonly #learnersMax: number;
  #version: string | undefined;
  #downgrade = noDowngrade;
  #sorted: readonly Member[] | undefined;

  constructor(learnersMax: number) {
    this.#learnersMax = learnersMax;
  }

  /** The cluster version, such as `3.7.0`. Undefined until the first leader has decided it. */
  get version(): string | undefined {
    return this.#version;
  }

  get downgrade(): Downgrade {
    return this.#downgrade;
  }

  get removed(): readonly MemberId[] {
    return [...this.#removed].sort(ascending);
  }

  member(id: MemberId): Member | undefined {
    return this.#members.get(id);
  }

  isRemoved(id: MemberId): boolean {
    return this.#removed.has(id);
  }

  /** Whether the member has a name. A member that was added gets one when it has started and caught up. */
  hasPublished(id: MemberId): boolean {
    return Boolean(this.#members.get(id)?.name);
  }

  /** Returns the members sorted by id. */
  list(): readonly Member[] {
    this.#sorted ??= [...this.#members.values()].sort((a, b) => ascending(a.id, b.id));
    return this.#sorted;
  }

  /**
   * Returns an error if the change is invalid in the current state. The check is repeated when the change is applied.
   */
  validate(change: ConfChange): ErrorName | undefined {
    const id = change.nodeId;
    if (this.#removed.has(id)) return 'memberNotFound';
    const existing = this.#members.get(id);
    switch (change.type) {
      case confChangeType.addNode:
      case confChangeType.addLearnerNode:
        return this.#validateAdd(contextOf(change), existing);
      case confChangeType.removeNode:
        return existing === undefined ? 'memberNotFound' : undefined;
      case confChangeType.updateNode:
        if (existing === undefined) return 'memberNotFound';
        return this.#usesUrlOfOthers(contextOf(change).member.peerUrls, id) ? 'peerUrlExists' : undefined;
    }
  }

  /** Applies a change that `validate` has accepted. */
  apply(change: ConfChange): readonly MembershipRecord[] {
    const id = change.nodeId;
    if (change.type === confChangeType.removeNode) return this.#remove(id);
    const { member, isPromote } = contextOf(change);
    check(member.id === id, 'the context of a change describes the member that is changed');
    const existing = this.#members.get(id);
    if (change.type === confChangeType.updateNode) {
      return existing === undefined ? [] : this.#put({ ...existing, peerUrls: member.peerUrls });
    }
    if (isPromote) return existing === undefined ? [] : this.#put({ ...existing, isLearner: false });
    return this.#put(member);
  }

  /** Records the name and client URLs that a member has published. For a removed member this has no effect. */
  setAttributes(id: MemberId, name: string, clientUrls: readonly string[]): readonly MembershipRecord[] {
    const existing = this.#members.get(id);
    check(
      existing !== undefined || this.#removed.has(id),
      'only a member that was added at some time publishes attributes',
    );
    // As in Go's JSON, each byte that is not UTF-8 becomes U+FFFD.
    const clean = (raw: string) => text(utf8(raw));
    return existing === undefined
      ? []
      : this.#put({ ...existing, name: clean(name), clientUrls: clientUrls.map(clean) });
  }

  setVersion(version: string): readonly MembershipRecord[] {
    this.#version = version;
    return [{ bucket: buckets.cluster, key: clusterVersionKey, value: utf8(version) }];
  }

  setDowngrade(downgrade: Downgrade): readonly MembershipRecord[] {
    this.#downgrade = downgrade;
    const value = jsonText({ 'target-version': downgrade.targetVersion, enabled: downgrade.enabled });
    return [{ bucket: buckets.cluster, key: downgradeKey, value: utf8(value) }];
  }

  /** Clears the store before it is loaded again. */
  clear(): void {
    this.#members.clear();
    this.#removed.clear();
    this.#version = undefined;
    this.#downgrade = noDowngrade;
    this.#sorted = undefined;
  }

  /** Loads one record, at startup or after a snapshot has replaced the records. Throws if it is invalid. */
  load(bucket: MembershipBucket, key: string, value: Bytes): void {
    this.#sorted = undefined;
    if (bucket === buckets.members) {
      const member = decodeMember(value);
      check(idToHex(member.id) === key, `a member is stored under its id: ${key}`);
      this.#members.set(member.id, member);
    } else if (bucket === buckets.membersRemoved) {
      check(/^[0-9a-f]{1,16}$/.test(key), `a removed member is stored under its id: ${key}`);
      this.#removed.add(BigInt(`0x${key}`) as MemberId);
    } else if (key === clusterVersionKey) {
      this.#version = text(value);
    } else if (key === downgradeKey) {
      this.#downgrade = decodeDowngrade(value);
    }
  }

  #validateAdd({ member, isPromote }: ChangeContext, existing: Member | undefined): ErrorName | undefined {
    if (isPromote) {
      if (existing === undefined) return 'memberNotFound';
      return existing.isLearner ? undefined : 'memberNotLearner';
    }
    if (existing !== undefined) return 'memberExists';
    if (this.#usesUrlOfOthers(member.peerUrls, member.id)) return 'peerUrlExists';
    const learners = this.list().filter((each) => each.isLearner).length;
    return member.isLearner && learners >= this.#learnersMax ? 'tooManyLearners' : undefined;
  }

  #usesUrlOfOthers(urls: readonly string[], id: MemberId): boolean {
    return this.list().some((other) => other.id !== id && other.peerUrls.some((url) => urls.includes(url)));
  }

  #put(member: Member): readonly MembershipRecord[] {
    this.#members.set(member.id, member);
    this.#sorted = undefined;
    return [{ bucket: buckets.members, key: idToHex(member.id), value: encodeMember(member) }];
  }

  #remove(id: MemberId): readonly MembershipRecord[] {
    this.#members.delete(id);
    this.#removed.add(id);
    this.#sorted = undefined;
    const key = idToHex(id);
    return [
      { bucket: buckets.members, key, value: undefined },
      { bucket: buckets.membersRemoved, key, value: removedValue },
    ];
  }
}

function contextOf(change: ConfChange): ChangeContext {
  check(change.context !== undefined, 'a change that adds or updates a member describes it');
  return decodeContext(change.context);
}

function decodeDowngrade(bytes: Bytes): Downgrade {
  const value = parseJson(text(bytes)) as Partial<Record<string, unknown>> | undefined;
  const target = value?.['target-version'];
  return { enabled: value?.enabled === true, targetVersion: typeof target === 'string' ? target : '' };
}

const ascending = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0);
