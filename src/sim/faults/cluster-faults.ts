/**
 * Faults that can be planted into a simulated cluster. Each one breaks a replication rule, to test the cluster checker.
 *
 * They exist only in the simulation, as patches to a process's components. Production code does not know about them.
 */

import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { type LeaseId, type MemberId, noMember } from '../../base/ids.js';
import type { Random } from '../../base/random.js';
import { sliceBytes } from '../../disk/values/collect.js';
import { LeaseRevokeRequestSchema, WatchResponseSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { backgroundContext, requestField } from '../../member/ports/member-api.js';
import { buckets } from '../../mvcc/buckets.js';
import { newMessage } from '../../raft/index.js';
import type { RecordingCall } from '../../server/fixtures/recording-call.js';
import { messageType } from '../../wire/raftpb/types.js';
import type { SimHost } from '../machine/host.js';
import type { SimNetwork } from '../network/network.js';
import { type Fault, faults, repairFaults } from './faults.js';
import { pastFaults } from './past-faults.js';
import { stepFaults } from './step-faults.js';

/** What each fault changes in a process when it starts. */
const plants = {
  /** A leader assumes that all followers have stored the entries that it has only sent. */
  ackedBeforeQuorum(host) {
    const { node } = host.assembled;
    addHook(host, 'endTurn', () => {
      const { raft } = node;
      if (raft.role !== 'leader') return;
      for (const { id } of raft.tracker.progresses) {
        if (id === raft.id) continue;
        const forged = newMessage(messageType.appResp, raft.id);
        node.step({ ...forged, from: id, term: raft.term, index: raft.log.lastIndex() });
      }
    });
  },
  /** A member that considers itself the leader serves reads from its own state. */
  staleReads({ assembled: { member } }) {
    const { readIndex } = member;
    member.readIndex = (waiter) => (member.isLeader ? waiter.confirmed() : readIndex.call(member, waiter));
  },
  /** The database of a snapshot lacks the leases. */
  leasesNotInSnapshot({ storage, values }) {
    const { restore } = storage;
    storage.restore = (index, done) =>
      restore.call(storage, index, () => {
        const { deleteRecord } = Object.getPrototypeOf(values);
        values.scanRecords(buckets.lease, (key) => deleteRecord.call(values, buckets.lease, key));
        done();
      });
  },
  /** Watchers miss the changes that a snapshot has skipped. */
  watchSkipsSnapshot({ assembled: { hub } }) {
    hub.restored = () => {};
  },
  /** A follower expires leases by its own clock, which ignores renewals. */
  followerExpires(host) {
    const { member, leases } = host.assembled;
    const seenMs = new Map<LeaseId, number>();
    addHook(host, 'tick', () => {
      if (member.isLeader) return;
      for (let slot = 0; slot < leases.slotsEnd; slot++) {
        const id = leases.idOf(slot);
        if (id === 0n) continue;
        const sinceMs = seenMs.get(id) ?? host.clockMs;
        seenMs.set(id, sinceMs);
        if (host.clockMs < sinceMs + leases.ttlSecondsOf(slot) * 1000) continue;
        seenMs.set(id, Number.POSITIVE_INFINITY);
        const bytes = toBinary(LeaseRevokeRequestSchema, create(LeaseRevokeRequestSchema, { ID: id }));
        member.propose(requestField.leaseRevoke, bytes, 0, bytes.length, {
          context: backgroundContext,
          applied() {},
          failed() {},
        });
      }
    });
  },
  /** No member expires leases. */
  neverExpires({ assembled: { leaseTasks } }) {
    leaseTasks.tick = () => {};
  },
  /** A member sometimes skips a membership change. */
  confChangeLost({ assembled: { node } }, random) {
    const { applyConfChange } = node;
    node.applyConfChange = (change) =>
      applyConfChange.call(node, 'nodeId' in change && random.oneIn(6) ? { ...change, nodeId: noMember } : change);
  },
  /** A follower acknowledges lease renewals itself, instead of forwarding them to the leader. */
  keepAliveByFollower({
    assembled: { leases, deadlines },
    server: {
      services: { lessor },
    },
  }) {
    const { renew } = lessor;
    lessor.renew = (id, waiter) => {
      const slot = leases.slotOf(id);
      if (deadlines.isLeader || slot < 0) renew.call(lessor, id, waiter);
      else waiter.renewed(leases.ttlSecondsOf(slot));
    };
  },
  /** A request is rejected but carried out anyway. */
  refusedButDone({ assembled: { member } }, random) {
    const { propose } = member;
    member.propose = (field, bytes, start, end, waiter) => {
      const rejected = random.oneIn(40);
      if (rejected) waiter.failed('tooManyRequests');
      return propose.call(
        member,
        field,
        bytes,
        start,
        end,
        rejected ? { context: backgroundContext, applied() {}, failed() {} } : waiter,
      );
    };
  },
  /** Some events of a watch are lost. */
  watchLosesEvents(host, random) {
    interceptWatches(host, (message) => (random.oneIn(20) ? undefined : message));
  },
  /** Progress notifications announce a revision too early. */
  progressTooEarly(host) {
    interceptWatches(host, (message) => {
      const response = fromBinary(WatchResponseSchema, message);
      const { header, created, canceled, events } = response;
      if (created || canceled || events.length > 0 || header === undefined) return message;
      header.revision += 1n;
      return toBinary(WatchResponseSchema, response);
    });
  },
  /** One member stores a value that differs from the one it was given. */
  bitFlipped({ values }, random) {
    const { append } = values;
    values.append = (main, sub, tombstone, value) => {
      const stored = value.slice();
      if (random.oneIn(200)) stored[stored.length - 1] = (stored[stored.length - 1] as number) ^ 1;
      append.call(values, main, sub, tombstone, stored);
    };
  },
  /** A compaction makes no progress while there are writes. */
  compactionStarves({ assembled: { store, member }, io }) {
    const { step } = store.compactor;
    let last = { applied: 0, atMs: 0 };
    store.compactor.step = (nowMs) => {
      if (member.applied !== last.applied) last = { applied: member.applied, atMs: io.nowMs() };
      if (io.nowMs() - last.atMs > 1000) step.call(store.compactor, nowMs);
      else store.compactor.nextStepAtMs = nowMs + 100;
    };
  },
  /** Old WAL segments are never released. */
  logKept({ storage }) {
    storage.release = () => {};
  },
  /** A database copy on the main thread does not yield to the event loop between slices. */
  copyNotSliced({ io }) {
    const { scaled } = io;
    const isSlice = (bytes: number) => Object.values(sliceBytes).includes(bytes);
    Object.assign(io, { scaled: (bytes: number) => (isSlice(bytes) ? 1 << 16 : scaled(bytes)) });
  },
  /** A NOSPACE alarm is not cleared when the disks have space again. */
  alarmStays({ assembled: { alarms } }) {
    alarms.autoDisarmMembers[Symbol.iterator] = () => new Set<MemberId>().values();
  },
  /** A proposal that fails still counts towards the bytes in flight. */
  failedWriteKeepsBytes({ assembled: { member } }) {
    const { ordinary } = member.waiting.writes;
    const { remove } = ordinary;
    ordinary.remove = (bytes, isApplied, usage) => isApplied && remove.call(ordinary, bytes, isApplied, usage);
  },
  /** Completed lease requests still count towards their client's bytes in flight. */
  clientShareLeaks({ assembled: { member } }) {
    const { leases } = member.waiting.writes;
    const { remove } = leases;
    leases.remove = (bytes, isApplied) => remove.call(leases, bytes, isApplied);
  },
  /** A leader that steps down keeps its lease deadlines until it hears of the next leader. */
  deadlinesOutliveLeadership({ assembled: { member, deadlines } }) {
    const { demote } = deadlines;
    deadlines.demote = () => member.leader !== noMember && demote.call(deadlines);
  },
  /** A follower keeps reporting a leader that it has lost. */
  lostLeaderKept({ assembled: { loop } }) {
    const { leader } = loop;
    const { set: setLeader } = leader;
    leader.set = (id, nowMs) => (id !== noMember || leader.isSelf) && setLeader.call(leader, id, nowMs);
  },
  /** Applied entries leave memory before the value store has committed them. */
  logFreedTooEarly({ assembled: { member, committer, storage, node } }) {
    const { onApplied } = committer;
    committer.onApplied = () => {
      onApplied.call(committer);
      const index = Math.min(committer.durable + 1, node.basicStatus().applied);
      if (!member.isLeader && committer.snapshotIndex === index - 1 && index >= storage.firstIndex())
        storage.compact(index);
    };
  },
  /** A new leader gives no deadline to the lease in its first slot. */
  leaseWithoutDeadline({ assembled: { leases, deadlines } }) {
    const { promote } = deadlines;
    deadlines.promote = (extendMs) => {
      promote.call(deadlines, extendMs);
      if (leases.slotsEnd > 0 && leases.idOf(0) !== 0n) deadlines.revoked(0);
    };
  },
  /** A follower's cached commit index goes stale after a WAL write completes. */
  commitIndexStale({ assembled: { member, loop } }) {
    const { persisted } = loop;
    loop.persisted = () => {
      const { committed } = loop;
      persisted.call(loop);
      if (!member.isLeader) loop.committed = Math.min(committed, member.applied - 1);
    };
  },
  /** Members expire the nodes of the v2 store by their own clocks, and not by the time in the entry. */
  v2EndsByOwnClock({ assembled: { v2, wallMs } }) {
    const { expire } = v2;
    v2.expire = (_untilMs, budget) => expire.call(v2, wallMs(), budget);
  },
  /** A member dates writes as if it were always up to date, even in a replay or a backlog. */
  backlogDatedAsNew({ assembled: { confirmingRead, readClocks } }) {
    confirmingRead.refresh = () => {
      for (const listener of confirmingRead.listeners) listener(readClocks());
    };
  },
  /** A member dates writes without comparing its clock with the others. */
  writesDatedByAnyClock({ assembled: { clockCheck } }) {
    clockCheck.verify = clockCheck.verifyWithOne = (done) => done(true);
  },
  /** The end of a lease is recorded as a deletion by root. */
  expiryBlamedOnRoot({ assembled: { history } }) {
    const { wrote } = history;
    history.wrote = (revision, author) => wrote.call(history, revision, typeof author === 'string' ? author : 'root');
  },
  /** The revisions that came with a snapshot are attributed to the author of the latest write. */
  snapshotGetsAuthor({ assembled: { history } }) {
    history.restored = (revision) => {
      history.revision = revision;
    };
  },
  /** Some v2 events are not delivered to watchers. */
  v2LosesEvents({ assembled: { v2 } }, random) {
    const { changed } = v2.watchers;
    v2.watchers.changed = (event) => {
      if (!random.oneIn(10)) changed.call(v2.watchers, event);
    };
  },
} as const satisfies Record<string, (host: SimHost, random: Random) => void>;

/** What each fault changes in the network. */
const tamperings = {
  /** A forwarded proposal arrives twice. */
  proposalDoubled(network) {
    network.tampering.arrives = (message) => (message.type === messageType.prop ? [message, message] : [message]);
  },
  /** A snapshot claims to include one more entry than it does. */
  snapshotTooNew(network) {
    network.tampering.arrives = (message) => {
      const { snapshot } = message;
      if (snapshot === undefined) return [message];
      const metadata = { ...snapshot.metadata, index: snapshot.metadata.index + 1 };
      return [{ ...message, snapshot: { ...snapshot, metadata } }];
    };
  },
} as const satisfies Record<string, (network: SimNetwork) => void>;

type Plant = keyof typeof plants;
type Tampering = keyof typeof tamperings;
const isPlant = (fault: string): fault is Plant => Object.hasOwn(plants, fault);
const isTampering = (fault: string): fault is Tampering => Object.hasOwn(tamperings, fault);

/** Planted faults that specify which simulation profile must detect them. */
export const profileFaults = { ...pastFaults, ...stepFaults };
type ProfileFaultName = keyof typeof profileFaults;
export const isProfileFault = (name: string): name is ProfileFaultName => Object.hasOwn(profileFaults, name);

export type ClusterFault = Plant | Tampering | Fault | ProfileFaultName;

const leaseEndsEarly = /^lease \d+ ends at/;
const eventsDiffer = /^events from \d+ to \d+:/;
const changesDiffer = /^what entry \d+ changes on member/;
const leasesDiffer =
  /^(state of member .*: lease \d+ is missing|leases:|seconds granted to|lease \d+ lives and is not)/;
const stateDiffers = /^state of member/;
const entryLost = /lost entry \S+ which was durable/;
const voteLost = /voted in term \d+, and knows nothing of it/;

/** Maps each planted fault to the violations that the cluster checker is expected to report for it. */
export const clusterViolations = {
  ackedBeforeQuorum: [/^entry \d+ is committed, but stored by/],
  staleReads: [/confirms a read in term \d+ without a quorum/],
  leasesNotInSnapshot: [leasesDiffer, changesDiffer],
  watchSkipsSnapshot: [eventsDiffer],
  followerExpires: [leaseEndsEarly],
  neverExpires: [/^timed out waiting for: the end of all leases/],
  confChangeLost: [/^configuration of member/],
  keepAliveByFollower: [/is renewed, and no leader has moved its deadline/],
  refusedButDone: [/^request \d+ was refused: .* and is in the log/, /^request \d+ is proposed after its call/],
  watchLosesEvents: [eventsDiffer, /^a watch from the oldest revision is not told of all/],
  progressTooEarly: [/^a watch is told of revision/],
  bitFlipped: [changesDiffer, /^request \d+: found .*range of/],
  compactionStarves: [/under load: (the number of revisions in the index|the data in use)/],
  logKept: [/under load: the number of log segments/],
  copyNotSliced: [/^a turn blocks on \d+ compressedBytes/],
  alarmStays: [/^timed out waiting for: the end of all refusals for space/],
  failedWriteKeepsBytes: [/^invariant: the bytes in flight/],
  clientShareLeaks: [/^invariant: a client's bytes in flight/],
  deadlinesOutliveLeadership: [/^invariant: only a leader keeps deadlines/],
  lostLeaderKept: [/^invariant: the leader is raft's/],
  logFreedTooEarly: [/^invariant: entries stay in memory/],
  leaseWithoutDeadline: [/^invariant: every lease has a deadline/],
  commitIndexStale: [/^invariant: (snapshot <= durable|no position)/],
  // Members that expire nodes at different entries give different indexes to the writes that follow.
  v2EndsByOwnClock: [
    /^state of member .*: the v2 (store|nodes)/,
    /^a v2 write (got|was refused at) index/,
    /^two v2 writes got index/,
    /^v2 (event|state) \d+/,
    /^a v2 listing is from index/,
    /^index of the first v2 event since/,
    /^timed out waiting for: users of the v2 store that know of all events/,
    // Such a member also rejects writes to a node that should still exist, or should have expired.
    /^\w+ \S+ at v2 index \d+: found 10[05]\b/,
  ],
  backlogDatedAsNew: [/^write history .* (has the time|was not current)/],
  writesDatedByAnyClock: [/^write history .* by a clock that is off/],
  expiryBlamedOnRoot: [/^write history .* has the author/],
  snapshotGetsAuthor: [/^write history .* has the author/],
  v2LosesEvents: [/^index of the first v2 event since/],
  proposalDoubled: [/^request \d+ is in the log twice/],
  snapshotTooNew: [
    /^a snapshot at \d+ holds what nobody has applied/,
    /acknowledges entry \d+ in term/,
    stateDiffers,
    /^configuration of member/,
  ],
  // Startup detects the loss itself if the value store has already applied the entry.
  reportedBeforeDurable: [
    /^disk of member .* was durable/,
    entryLost,
    voteLost,
    /^a start finds damage: \S+ the end of the log is missing/,
  ],
  hardStateForgotten: [voteLost, /^the values are never ahead of the log/],
  voteForgotten: [voteLost],
  lastEntryForgotten: [entryLost],
  leasesLost: [leasesDiffer, changesDiffer, /^disk of member .*: lease \d+ is missing/],
  clockTooFast: [leaseEndsEarly],
  votesTooEarly: [/takes part in an election without the committed entry/],
  damagedLogCut: [entryLost, voteLost, /^the values are never ahead of the log/],
  entriesNotKept: [entryLost],
  voteNotCopied: [voteLost],
  damageNotProven: [/^rule 1/],
  majorityGivesUp: [/^rule 2/],
  sourceNotVouched: [/^rule 3/],
  copyIsWitness: [/^rule 3/],
  conflictIgnored: [/^rule 4/, /^an append never conflicts with a committed entry/],
  lastCopyDeleted: [/^rule 4/],
  abstainerCounted: [/^rule 5/],
  deletionAdvised: [/^rule 6/],
} satisfies Record<Plant | Tampering, readonly RegExp[]> & Partial<Record<Fault, readonly RegExp[]>>;

export type TestedFault = keyof typeof clusterViolations | ProfileFaultName;

export const clusterFaults = Object.keys({ ...clusterViolations, ...profileFaults }) as readonly TestedFault[];

/** Returns `fault` if a machine's `World` implements it, and otherwise 'none'. */
export function worldFault(fault: ClusterFault): Fault {
  if (fault === 'voteForgotten' || fault === 'replacedEntriesReturn') return fault;
  return [...faults, ...repairFaults].find((each) => each === fault) ?? 'none';
}

export function plant(fault: ClusterFault, host: SimHost, random: Random): void {
  if (isPlant(fault)) plants[fault](host, random);
  else if (isProfileFault(fault)) profileFaults[fault].plant(host);
}

export function tamper(fault: ClusterFault, network: SimNetwork): void {
  if (isTampering(fault)) tamperings[fault](network);
}

function addHook(host: SimHost, when: 'endTurn' | 'tick', fn: () => void): void {
  if (when === 'tick') {
    const { tick } = host;
    host.tick = () => {
      tick.call(host);
      fn();
    };
  } else {
    const { endTurn } = host;
    host.endTurn = () => {
      fn();
      return endTurn.call(host);
    };
  }
}

/** Rewrites watch responses, or drops those for which `change` returns undefined. */
function interceptWatches(host: SimHost, change: (message: Uint8Array) => Uint8Array | undefined): void {
  const { call } = host;
  host.call = (path, headers) => {
    const opened = call.call(host, path, headers);
    if (path.endsWith('/Watch')) interceptSend(opened, change);
    return opened;
  };
}

function interceptSend(call: RecordingCall, change: (message: Uint8Array) => Uint8Array | undefined): void {
  const { send } = call;
  call.send = (message, start = 0, end = message.length) => {
    const changed = change(message.slice(start, end));
    if (changed !== undefined) send.call(call, changed);
  };
}
