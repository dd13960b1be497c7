/**
 * Corrects the membership in records that a Go etcd has written. Each version has its own source of truth, and lets the
 * other copies go stale:
 *
 *     etcd    members                                            raft's voters
 *     3.5     the `.snap` file, then the log                     the snapshot, then the log
 *     3.6     the database; promotions also from the `.snap`     the snapshot, then the log
 *     3.7     the database                                       the members
 *
 * So 3.5.1 to 3.5.19 leave promoted members marked as learners in the database, and after a restore every version keeps
 * the `confState` of the cluster that the backup came from.
 *
 * Rule: afterwards, the records of the members and `confState` name the same voters and learners.
 */
import { fromBinary } from '@bufbuild/protobuf';
import { requestField } from '../../apply/request-field.js';
import { type Bytes, noBytes, text, utf8 } from '../../base/bytes.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import { decodeContext, encodeMember, type Member } from '../../cluster/member.js';
import { applyOldRequest, changesClientData, readOldStore } from '../../cluster/old-store.js';
import { MembershipStore } from '../../cluster/store.js';
import {
  ClusterMemberAttrSetRequestSchema,
  ClusterVersionSetRequestSchema,
} from '../../gen/membershippb/membership_pb.js';
import {
  appliedKey,
  buckets,
  clusterVersionKey,
  confStateKey,
  readRecordedNumber,
  storageVersionKey,
} from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { isV2 } from '../../raft/conf-change.js';
import { decodeConfChange } from '../../raft/conf-change-codec.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { withRawText } from '../../wire/messages/generated.js';
import { InternalRaftRequest, v2Field } from '../../wire/messages/raft-request.js';
import { decodeV2Request, type V2Request } from '../../wire/messages/v2-request.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { type ConfChange, type ConfState, confChangeType, type Entry, entryType } from '../../wire/raftpb/types.js';
import { decodeConfState, encodeConfState } from './conf-state-record.js';
import { loadMembers } from './recorded-members.js';

/** The snapshot and log entries in a Go etcd's data directory. */
export interface EtcdHistory {
  /** The data of the `.snap` file before `entries`: undefined if it is lost, `fresh` if the log starts at entry 1. */
  readonly snapData: Bytes | 'fresh' | undefined;
  readonly entries: readonly Entry[];
}

/** Corrects the records. `history` must end at the entry that the values have applied. */
export function reconcileMembers(values: ValueStore, history: EtcdHistory): void {
  const replayed = replayedMembers({ ...history, entries: withoutRejectedLearners(history.entries, values) });
  const version = values.getRecord(buckets.meta, storageVersionKey);
  const isEtcd35 = version === undefined || text(version).startsWith('3.5.');
  if (replayed !== undefined && isEtcd35) replaceMembers(values, replayed);
  else promote(values, replayed === undefined ? [] : confStateOf(replayed.list()).voters);
  recordConfState(values);
}

/** Whether an old etcd has stored keys or users of the v2 API, or may have. */
export function hasV2ClientData({ snapData, entries }: EtcdHistory): boolean {
  if (snapData instanceof Uint8Array && readOldStore(snapData)?.hasClientData === true) return true;
  return entries.some((entry) => {
    const request = decodeV2RequestIn(requestIn(entry));
    return request !== undefined && changesClientData(request);
  });
}

/** Describes how the recorded voters and learners differ from the members, or returns undefined if they do not. */
export function validateConfState(members: readonly Member[], recorded: ConfState): string | undefined {
  const list = (ids: readonly MemberId[]) => `(${ids.map(idToHex).sort().join(' ')})`;
  const format = ({ voters, learners }: ConfState) => `voters ${list(voters)} and learners ${list(learners)}`;
  const [ofRaft, ofMembers] = [format(recorded), format(confStateOf(members))];
  return ofRaft === ofMembers ? undefined : `raft has ${ofRaft}, but the members are ${ofMembers}`;
}

/** Repairs a stale `confState` that an earlier conversion copied from a Go etcd. Returns the mismatch, if any. */
export function repairConfState(values: ValueStore): string | undefined {
  const stored = values.getRecord(buckets.meta, confStateKey);
  const members = recordedMembers(values);
  if (stored === undefined || members.length === 0) return undefined;
  const recorded = decodeConfState(stored);
  const problem = validateConfState(members, recorded);
  if (problem === undefined) return undefined;
  // A voter never becomes a learner again.
  promote(values, recorded.voters);
  recordConfState(values);
  return problem;
}

function recordedMembers(values: ValueStore): readonly Member[] {
  const store = new MembershipStore(Number.POSITIVE_INFINITY);
  loadMembers(values, store);
  return store.list();
}

function confStateOf(members: readonly Member[]): ConfState {
  const ids = (learners: boolean) => members.filter(({ isLearner }) => isLearner === learners).map(({ id }) => id);
  return { ...emptyConfState, voters: ids(false), learners: ids(true) };
}

function recordConfState(values: ValueStore): void {
  const members = recordedMembers(values);
  if (members.length > 0) values.setRecord(buckets.meta, confStateKey, encodeConfState(confStateOf(members)));
}

function promote(values: ValueStore, voters: readonly MemberId[]): void {
  for (const member of recordedMembers(values)) {
    if (member.isLearner && voters.includes(member.id)) recordMember(values, { ...member, isLearner: false });
  }
}

function recordMember(values: ValueStore, member: Member): void {
  values.setRecord(buckets.members, utf8(idToHex(member.id)), encodeMember(member));
}

/** Overwrites the member records from `store`. A restored store has no version, so the backup's is kept. */
function replaceMembers(values: ValueStore, store: MembershipStore): void {
  // Keep the recorded names, because a `.snap` file lacks an initial member's name until it has started.
  const names = new Map(recordedMembers(values).map(({ id, name }) => [id, name]));
  for (const bucket of [buckets.members, buckets.membersRemoved]) {
    const keys: Bytes[] = [];
    values.scanRecords(bucket, (key) => keys.push(key.slice()));
    for (const key of keys) values.deleteRecord(bucket, key);
  }
  for (const member of store.list())
    recordMember(values, { ...member, name: member.name || (names.get(member.id) ?? '') });
  for (const id of store.removed) values.setRecord(buckets.membersRemoved, utf8(idToHex(id)), utf8('removed'));
  if (store.version !== undefined) values.setRecord(buckets.cluster, utf8(clusterVersionKey), utf8(store.version));
}

/** The members as etcd 3.5 would find them at a start. Undefined if they are unknown. */
function replayedMembers({ snapData, entries }: EtcdHistory): MembershipStore | undefined {
  if (snapData === undefined) return undefined;
  const store = snapData === 'fresh' ? new MembershipStore(Number.POSITIVE_INFINITY) : readOldStore(snapData)?.members;
  if (store === undefined) return undefined;
  const isSnapWithoutMembers = snapData !== 'fresh' && store.list().length === 0;
  if (isSnapWithoutMembers) return undefined;
  replayMembers(store, entries);
  return store;
}

/**
 * Replaces with no-ops the add-learner entries that `--max-learners` rejected. etcd logs them too, and the limit at
 * that time is unknown. They are recognized by the learner's id, which is never returned and so appears nowhere else.
 */
export function withoutRejectedLearners(entries: readonly Entry[], values: ValueStore): readonly Entry[] {
  const changes = entries.flatMap((entry) => {
    const change = changeIn(entry);
    return change === undefined ? [] : { ...change, entry };
  });
  if (!changes.some(({ type }) => type === confChangeType.addLearnerNode)) return entries;
  // Apply every change without validation, only to find out which members published their names.
  const seen = new MembershipStore(Number.POSITIVE_INFINITY);
  for (const change of changes) seen.apply(change);
  for (const entry of entries) replayRequest(seen, requestIn(entry));
  const hasTrace = (id: MemberId) =>
    [buckets.members, buckets.membersRemoved].some((bucket) => values.getRecord(bucket, utf8(idToHex(id)))) ||
    changes.some(({ nodeId, type }) => nodeId === id && type !== confChangeType.addLearnerNode) ||
    Boolean(seen.member(id)?.name);
  const urlsOf = ({ context }: ConfChange) => (context?.length ? decodeContext(context).member.peerUrls : []);
  const applied = readRecordedNumber(values, appliedKey);
  const { voters } = confStateOf(recordedMembers(values));
  const rejected = changes.filter((change, at) => {
    if (change.type !== confChangeType.addLearnerNode) return false;
    // Ids derive from the URL and the time in seconds, so a voter that was added instead may have the same id.
    const next = changes
      .slice(at + 1)
      .filter(({ nodeId, type }) => nodeId === change.nodeId && type === confChangeType.addNode);
    // A promotion has the same type as the addition of a voter, but no URLs.
    const isAddedAsVoter = next.length > 0 && next.every((each) => urlsOf(each).length > 0);
    if (isAddedAsVoter && voters.includes(change.nodeId)) return true;
    if (hasTrace(change.nodeId)) return false;
    // An unapplied entry counts as rejected only if a later member with the same URL has started.
    const isRepeated = (later: ConfChange) =>
      urlsOf(later).some((url) => urlsOf(change).includes(url)) &&
      (seen.isRemoved(later.nodeId) || Boolean(seen.member(later.nodeId)?.name));
    return change.entry.index <= applied || changes.slice(at + 1).some(isRepeated);
  });
  const emptied = new Set(rejected.map(({ entry }) => entry));
  return entries.map((entry) => (emptied.has(entry) ? { ...entry, type: entryType.normal, data: noBytes } : entry));
}

function changeIn(entry: Entry): ConfChange | undefined {
  const change = entry.type === entryType.normal ? undefined : decodeConfChange(entry);
  return change === undefined || isV2(change) ? undefined : change;
}

export function replayMembers(store: MembershipStore, entries: readonly Entry[]): void {
  for (const entry of entries) {
    if (entry.type === entryType.normal) replayRequest(store, requestIn(entry));
    else applyChange(store, entry);
  }
}

/** Applies a membership change and returns it. Returns undefined if the store rejects it, as it would at runtime. */
export function applyChange(members: MembershipStore, entry: Entry): ConfChange | undefined {
  const change = changeIn(entry);
  if (change === undefined || members.validate(change) !== undefined) return undefined;
  members.apply(change);
  return change;
}

function replayRequest(store: MembershipStore, request: InternalRaftRequest | undefined): void {
  const v2Request = decodeV2RequestIn(request);
  if (v2Request !== undefined) applyOldRequest(v2Request, store);
  else if (request?.field === requestField.clusterVersionSet) {
    store.setVersion(fromBinary(ClusterVersionSetRequestSchema, bodyOf(request)).ver);
  } else if (request?.field === requestField.clusterMemberAttrSet) {
    const { memberID, memberAttributes } = withRawText(() =>
      fromBinary(ClusterMemberAttrSetRequestSchema, bodyOf(request)),
    );
    const { name = '', clientUrls = [] } = memberAttributes ?? {};
    if (store.member(memberID as MemberId) !== undefined) store.setAttributes(memberID as MemberId, name, clientUrls);
  }
}

const bodyOf = ({ bytes, start, end }: InternalRaftRequest): Bytes => bytes.subarray(start, end);

export function requestIn({ type, data }: Entry): InternalRaftRequest | undefined {
  if (type !== entryType.normal || data.length === 0) return undefined;
  const request = new InternalRaftRequest();
  return request.decode(data, 0, data.length) === decodeFailure.none ? request : undefined;
}

export function decodeV2RequestIn(request: InternalRaftRequest | undefined): V2Request | undefined {
  const decoded = request?.field === v2Field ? decodeV2Request(request.bytes, request.start, request.end) : undefined;
  return decoded?.isFromEtcd === true ? decoded : undefined;
}
