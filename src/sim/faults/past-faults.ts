/**
 * Race conditions that Quorate once had, and that random runs missed at the time. Each is planted by undoing its fix in
 * a process. They test the profiles, whose seeds must keep finding them.
 */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { type Caller, callerOf } from '../../auth/caller.js';
import { type Bytes, text } from '../../base/bytes.js';
import { type LeaseId, noLease } from '../../base/ids.js';
import type { WorkClass } from '../../base/tasks/thread-time.js';
import { DeleteRangeRequestSchema, TxnRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { backgroundContext, requestField } from '../../member/ports/member-api.js';
import { entryType, messageType } from '../../wire/raftpb/types.js';
import type { SimHost } from '../machine/host.js';
import type { ProfileName } from '../runs/profiles.js';

export interface ProfileFault {
  /** The profile that is most likely to find it. */
  readonly profile: ProfileName;
  readonly violations: readonly RegExp[];
  plant(host: SimHost): void;
}

const halfReplaced = /^half-replaced state/;
const slowViolation = (what: string) => new RegExp(`^on a healthy cluster, (${what}) has waited`);

function setWeight({ server }: SimHost, name: WorkClass, weight: number): void {
  for (const queue of server.scheduler.shares.queues) if (queue.name === name) queue.weight = () => weight;
}

export const pastFaults = {
  /** A membership change that is applied late overwrites the configuration of a snapshot that Raft has accepted. */
  lateChangeUndoesSnapshot: {
    profile: 'slowApplying',
    violations: [/^configuration of member/],
    plant({ assembled: { events, member, node } }) {
      const { onConfChange } = events;
      events.onConfChange = (change, before) => {
        if (member.applied + 1 < node.raft.log.firstIndex()) node.applyConfChange(change);
        onConfChange.call(events, change, before);
      };
    },
  },

  /** The key of a Lock or Campaign call is deleted if the call is canceled before its entry is applied. */
  endedLockCallDeletesKey: {
    profile: 'contention',
    violations: [/was granted and not released/],
    plant({ assembled: { member } }) {
      const { propose } = member;
      member.propose = (field, bytes, start, end, waiter) => {
        const txn = field === requestField.txn ? fromBinary(TxnRequestSchema, bytes.subarray(start, end)) : undefined;
        const first = txn?.success[0]?.request;
        if (first?.case !== 'requestPut' || !/^(Lock|Election)\//.test(text(first.value.key)))
          return propose.call(member, field, bytes, start, end, waiter);
        const { key } = first.value;
        const deletion = toBinary(DeleteRangeRequestSchema, create(DeleteRangeRequestSchema, { key }));
        const { applied, context } = waiter;
        // Hide the cancellation during apply, because no response is built for a canceled call.
        const canceled = { get: () => !member.isApplying && context.canceled };
        Object.assign(waiter, { context: Object.create(context, { canceled }) });
        waiter.applied = (outcome) => {
          const isFirst = txn?.failure.length !== 0 && outcome.kind === 'txn' && hasSucceeded(outcome.body[0]);
          if (isFirst && context.canceled)
            member.propose(requestField.deleteRange, deletion, 0, deletion.length, {
              context: backgroundContext,
              applied() {},
              failed() {},
            });
          applied.call(waiter, outcome);
        };
        return propose.call(member, field, bytes, start, end, waiter);
      };
    },
  },

  /** A canceled Lock or Campaign call deletes its key, even if a retry has written the key since. */
  canceledWaiterDeletesRetrysKey: {
    profile: 'contention',
    violations: [/was granted and not released/],
    plant({ assembled: { member } }) {
      const { propose } = member;
      member.propose = (field, bytes, start, end, waiter) => {
        const txn = field === requestField.txn ? fromBinary(TxnRequestSchema, bytes.subarray(start, end)) : undefined;
        const [compare] = txn?.compare ?? [];
        const isWithdrawal =
          compare?.targetUnion.case === 'modRevision' && /^(Lock|Election)\//.test(text(compare.key));
        if (txn === undefined || !isWithdrawal) return propose.call(member, field, bytes, start, end, waiter);
        const unconditional = toBinary(TxnRequestSchema, { ...txn, compare: [] });
        return propose.call(member, field, unconditional, 0, unconditional.length, waiter);
      };
    },
  },

  /** A write that waits for a leader is proposed although its client has given up. */
  abandonedWriteProposed: {
    profile: 'unstableLeaders',
    violations: [/is proposed after its call has ended/],
    plant({ assembled: { member } }) {
      const { proposals } = member.waiting;
      proposals.dropIfAbandoned = (id) => ![...proposals.all()].some((each) => 'id' in each && each.id === id);
    },
  },

  /** Watchers are sent progress notifications while a snapshot is installed. */
  progressDuringInstall: {
    profile: 'slowInstalls',
    violations: [halfReplaced],
    plant({ server, assembled: { mode } }) {
      server.scheduler.add({
        duringInstall: true,
        run: (nowMs) => mode.current === 'restoring' && server.services.watch.tick(nowMs),
      });
    },
  },

  /** A call that sets a password is not authenticated again after it has waited for the password hash. */
  revokedTokenSetsPassword: {
    profile: 'authentication',
    violations: [/with a token of \w+ that it has revoked/],
    plant({ server, assembled: { guard } }) {
      const { passwords } = server.services;
      const [{ hash }, { identify }] = [passwords, guard];
      const callers = new WeakMap<object, Caller>();
      const queued = new WeakSet<object>();
      passwords.hash = (call, ...rest) => {
        queued.add(call);
        hash.call(passwords, call, ...rest);
      };
      guard.identify = (call) => {
        const caller = (queued.has(call) && callers.get(call)) || identify.call(guard, call);
        if (typeof caller !== 'string') callers.set(call, caller);
        return caller;
      };
    },
  },

  /** The search for the leader of an election reads each slice at the newest revision. */
  electionSearchUnpinned: {
    profile: 'contention',
    violations: [/^an election names/],
    plant({ assembled: { store } }) {
      const { visitSome } = store;
      store.visitSome = (key, end, revision, ...rest) =>
        visitSome.call(store, key, end, text(key).startsWith('Election/') ? store.revision : revision, ...rest);
    },
  },

  /** A large range that a snapshot interrupts is rejected as compacted. */
  interruptedReadCompacted: {
    profile: 'slowInstalls',
    violations: [/^range at .* has been compacted$/],
    plant: ({ server }) => pin(server.scheduler.longTasks, 'pauses', 0),
  },

  /** A lease listing keeps using stale slots after a snapshot is installed. */
  leaseListKeepsSlots: {
    profile: 'slowInstalls',
    violations: [/^leases: \d+ existed throughout/],
    plant({ server, assembled: { deadlines, leases } }) {
      const { longTasks } = server.scheduler;
      const { compute } = longTasks;
      const { sortedByExpiry } = deadlines;
      let slots: number[] | undefined;
      // The listing restarts after the install. Give it the slots of its first attempt.
      longTasks.compute = (create, done, usage) => {
        let first: number[] | undefined;
        const attempt: typeof create = (budget) => {
          first ??= Array.from({ length: leases.slotsEnd }, (_, slot) => slot).filter(
            (slot) => leases.idOf(slot) !== noLease,
          );
          slots = first;
          return create(budget);
        };
        compute.call(longTasks, attempt, done as (result: unknown) => void, usage);
      };
      deadlines.sortedByExpiry = function* (budget) {
        const oldSlots = new Set(slots);
        return (yield* sortedByExpiry.call(deadlines, budget)).filter(
          (id) => !leases.has(id as LeaseId) || oldSlots.has(leases.slotOf(id as LeaseId)),
        );
      };
    },
  },

  /** The header of a response that is built during an installation has the revision of the half-loaded store. */
  headerDuringInstall: {
    profile: 'slowInstalls',
    violations: [halfReplaced],
    plant({ assembled: { member, store } }) {
      Object.defineProperty(member, 'revision', { get: () => store.revision });
    },
  },

  /** Snapshots and defragmentation begin only in a turn that ends with nothing left to apply. */
  snapshotsStarve: {
    profile: 'saturation',
    violations: [slowViolation('a call of Maintenance/(Snapshot|Defragment)')],
    plant(host) {
      const { betweenEntries, member } = host.assembled;
      const { endTurn } = host;
      const waiting: (() => void)[] = [];
      betweenEntries.run = (then) => (member.isApplying ? void waiting.push(then) : then());
      host.endTurn = () => {
        if (!member.isApplying) for (const then of waiting.splice(0)) then();
        return endTurn.call(host);
      };
    },
  },

  /** Sending events gets a small share of the thread, and applying does not wait for it. */
  watchersFallBehind: {
    profile: 'saturation',
    violations: [slowViolation('the event of a watch|the next holder of \\w+')],
    plant(host) {
      pin(host.assembled.hub, 'isLiveBehind', false);
      setWeight(host, 'watch', 1 / 8);
    },
  },

  /** Reads never queue, and however long they take, the apply loop gets only about one slice per turn. */
  readersDelayApplying: {
    profile: 'saturation',
    violations: [slowViolation('.*')],
    plant(host) {
      host.server.services.shares.admit = () => true;
      setWeight(host, 'apply', 1 / 30);
    },
  },

  /** The leader has at most 16 revocations of expired leases in flight. */
  expiryLimitedPerCommit: {
    profile: 'slowCommits',
    violations: [slowViolation('the end of a lease')],
    plant({ assembled: { deadlines, leaseTasks } }) {
      const [{ takeDue }, { expiry }] = [deadlines, leaseTasks];
      const { revocationDone } = expiry;
      let inFlight = 0;
      deadlines.takeDue = (...args) => {
        const due = inFlight < 16 ? takeDue.apply(deadlines, args) : [];
        inFlight += due.length;
        return due;
      };
      expiry.revocationDone = () => {
        inFlight--;
        revocationDone.call(expiry);
      };
    },
  },

  /** A membership change is applied before its commit index is durable in the WAL. */
  changeAppliedBeforeCommitStored: {
    profile: 'churn',
    violations: [/applies entry \d+, and its log is durable only up to/],
    plant: ({ assembled: { loop } }) => pin(loop.logWriter, 'storedCommit', Number.POSITIVE_INFINITY),
  },

  /** A leader gives Raft a forwarded membership change before it has applied the previous one, and Raft drops it. */
  secondChangeDropped: {
    profile: 'slowCommits',
    violations: [slowViolation('a call of /etcdserverpb.Cluster/\\w+')],
    plant({ assembled: { member, inbox, node } }) {
      const { received } = inbox;
      inbox.received = (message) => {
        const isChange =
          message.type === messageType.prop && message.entries.some(({ type }) => type !== entryType.normal);
        if (isChange && member.isLeader) node.step(message);
        else received.call(inbox, message);
      };
    },
  },

  /** While authentication is off, the user in a client certificate is ignored. */
  certificateIgnoredWithoutAuth: {
    profile: 'authentication',
    violations: [/^a client with a certificate is refused/],
    plant({ assembled: { guard } }) {
      const { identify } = guard;
      guard.identify = (call) => (guard.allowsAll ? callerOf(call, '', 0) : identify.call(guard, call));
    },
  },

  /** Overwritten entries reappear on restart if the entry that overwrote them is at or below the snapshot index. */
  replacedEntriesReturn: {
    profile: 'unstableLeaders',
    violations: [/^the terms fall in the log/],
    // See `storage-faults.ts`.
    plant(_host) {},
  },
} satisfies Record<string, ProfileFault>;

export function pin<T extends object, Name extends keyof T>(object: T, name: Name, value: T[Name]): void {
  Object.defineProperty(object, name, { get: () => value, set() {} });
}

/** Whether the body of a transaction's response begins with the field `succeeded`. */
const hasSucceeded = (body: Bytes | undefined): boolean => body?.[0] === 0x10;
