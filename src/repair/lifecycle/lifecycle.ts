/**
 * The lifecycle of a member, as a state machine with a pure transition function. `supervisor.ts` carries the effects
 * out, on a real machine and in the simulator. `docs/internals/decisions/repair.md` has the rules.
 *
 *                    published
 *         starting ------------> serving
 *          ^  ^  |                  |
 *          |  |  +--------+---------+----- another history -----> diverged --- a leader has this one ---> starting
 *          |  |           | damage
 *          |  |           v
 *          |  +-------- halted <-------+
 *          |   intact     | proven     | no peer can help yet
 *          |              v            |
 *          +--------- rebuilding ------+          any state ---> stopping
 *             rebuilt
 *
 * With `--replace-lost-member`, a member whose data belongs to a former member of the cluster quarantines it. Its next
 * `open` finds no data, and joins under a new ID:
 *
 *         starting --- removed, or the empty log of another ID ---> replacing --- quarantined ---> starting
 *
 * Invariant: files are changed only in `toRebuilding`, which is reached through `halted`, and in `replacing`, which is
 * reached only before the process has served.
 */

import { exponentialMs } from '../../base/backoff.js';
import type { Damage } from '../../member/ports/damage.js';
import type { Conflict } from '../damage/history.js';

/** Damage is proven when this many reads in a row have found it. */
const confirmingReads = 3;
/** Storage that returns errors gets at least this long to come back. */
const readErrorGraceMs = 3000;
/** Damage counts as a repeat if the same error recurs within this time. */
const repeatWindowMs = 60_000;
const retryElectionTimeouts = 5;
const pauseMsMax = 30_000;
/** A member that no peer could repair serves for this long before it halts again, and longer each time. */
const deferralMs = 15_000;
const deferralMsMax = 600_000;

/** Damage that a server has reported, but that the files did not show. */
interface UnprovenDamage {
  readonly error: string;
  readonly times: number;
  readonly atMs: number;
}

interface RunningState {
  /**
   * Damage that is confirmed, but that no request has run into yet. The repair waits until the quorum can spare this
   * member. `deferrals` counts how often the member went back to serving, because no peer could help.
   */
  readonly latent?: { readonly damage: Damage; readonly deferrals: number; readonly notBeforeMs: number } | undefined;
  readonly unproven?: UnprovenDamage | undefined;
}

interface StartingState extends RunningState {
  readonly state: 'starting';
  readonly isPublished?: boolean;
  /** Its hash differed before the restart. It neither votes nor serves until it has been compared again. */
  readonly isSuspect?: boolean;
}

interface ServingState extends RunningState {
  readonly state: 'serving';
}

interface DamagedState {
  readonly damage: Damage;
  /** False if a server has failed to start on these files. */
  readonly mayOpen: boolean;
  /** How often the rebuild has found no usable peer. */
  readonly retries: number;
  /** How often the member has gone back to serving on these files. */
  readonly deferrals?: number | undefined;
}

/** No server runs, and the files are read again. */
interface HaltedState extends DamagedState {
  readonly state: 'halted';
  readonly unproven: UnprovenDamage | undefined;
  /** The damage that consecutive reads have found, and how many reads found it. */
  readonly proof?: { readonly cause: Damage['cause']; readonly reads: number; readonly sinceMs: number };
  /** The next scheduled step. Undefined while the files are being read. */
  readonly due?: { readonly step: 'examine' | 'open'; readonly atMs: number } | undefined;
}

interface RebuildingState extends DamagedState {
  readonly state: 'rebuilding';
  readonly retryAtMs: number;
}

export type Lifecycle =
  | StartingState
  | ServingState
  | HaltedState
  | RebuildingState
  /** Halted until an operator decides, because its committed history contradicts a peer's. */
  | { readonly state: 'diverged'; readonly conflict: Conflict }
  | { readonly state: 'replacing' }
  | { readonly state: 'stopping' };

export type StopReason =
  | { readonly kind: 'requested' | 'removed' }
  | { readonly kind: 'failed'; readonly cause: unknown }
  | { readonly kind: 'diskFull'; readonly path: string }
  | { readonly kind: 'damaged'; readonly damage: Damage }
  | { readonly kind: 'diverged'; readonly conflict: Conflict };

export type LifecycleEvent =
  | { readonly kind: 'tick' }
  /** The member has applied the entry that announces this start, and so every entry before it. */
  | { readonly kind: 'published' }
  /** The server cannot go on, or could not be started. */
  | { readonly kind: 'damaged' | 'openFailed'; readonly damage: Damage }
  /** The scrub has proven damage that the server has not run into. */
  | { readonly kind: 'scrubbed'; readonly damage: Damage }
  /** The others can do without this member while it repairs itself. */
  | { readonly kind: 'safeToHalt' }
  /** The member waits for space on the disk of `path`, and the others can do without it. */
  | { readonly kind: 'diskFull'; readonly path: string }
  | { readonly kind: 'hashMatched' }
  /** The log lacks entries that this member has acknowledged to the leader. */
  | { readonly kind: 'entriesLost'; readonly damage: Damage }
  | { readonly kind: 'examined'; readonly damage: Damage | undefined }
  /** `disproven`: just before they would have been replaced, the files could be read again. */
  | { readonly kind: 'rebuilt' | 'disproven' | 'repairBlocked' }
  | { readonly kind: 'conflict'; readonly conflict: Conflict }
  | { readonly kind: 'historyConfirmed' }
  /** The server could not be started, because its empty log was created for another member. */
  | { readonly kind: 'foreignLog'; readonly cause: unknown }
  | { readonly kind: 'quarantined' }
  | { readonly kind: 'end'; readonly reason: StopReason };

export type Effect =
  /** Starts a server on the files. It loads their last commit, and applies the log after it. */
  | { readonly do: 'open' }
  /** Ends a repair and its abstention, and admits clients. */
  | { readonly do: 'serve' }
  /** Stops the server where it is, without a commit. */
  | { readonly do: 'halt' }
  /** Closes the files and the connections to peers. */
  | { readonly do: 'close' }
  /** Rereads the files, bypassing the page cache. */
  | { readonly do: 'examine'; readonly damage: Damage }
  | { readonly do: 'checkSafeToHalt' }
  /** Lets a member whose hash had differed vote again. */
  | { readonly do: 'vote' }
  | { readonly do: 'abstain'; readonly damage: Damage }
  /** Gathers evidence from the peers, and follows `planRepair`. */
  | { readonly do: 'rebuild'; readonly damage: Damage }
  /** Records the conflict, raises CORRUPT, and keeps comparing histories. */
  | { readonly do: 'alarm'; readonly conflict: Conflict }
  | { readonly do: 'clearConflict' }
  /** Quarantines the log and the values. */
  | { readonly do: 'quarantine'; readonly wasRemoved: boolean }
  /** Makes this member a voter if it is a learner. */
  | { readonly do: 'promote' }
  | { readonly do: 'stop'; readonly reason: StopReason };

export interface LifecycleInputs {
  readonly nowMs: number;
  readonly electionMs: number;
  /** `--auto-repair`, for a member with a data directory. */
  readonly isEnabled: boolean;
  /** Whether the data directory says who this member and its peers are. */
  readonly knowsPeers: boolean;
  /** `--replace-lost-member`, without or with `--rejoin-after-removal`. */
  readonly replaces?: 'lost' | 'lostOrRemoved' | undefined;
  /** `--replica`. */
  readonly readReplica?: boolean | undefined;
  /** Whether this process has ever served clients. */
  readonly hasServed?: boolean;
}

export type Transition = readonly [next: Lifecycle, ...effects: Effect[]];

/** The damage or conflict that a previous run recorded and did not resolve. */
export interface RecordedState {
  readonly damage: Damage | undefined;
  readonly conflict: Conflict | undefined;
  /** `--force-new-cluster`: an operator has chosen this member's history. */
  readonly isForced: boolean;
}

const open = { do: 'open' } as const;
const halt = { do: 'halt' } as const;
const close = { do: 'close' } as const;

const canRepair = ({ isEnabled, knowsPeers }: LifecycleInputs): boolean => isEnabled && knowsPeers;
const pauseMsOf = ({ electionMs }: LifecycleInputs): number => Math.min(electionMs, 1000);
const toStopping = (reason: StopReason, ...first: Effect[]): Transition => [
  { state: 'stopping' },
  ...first,
  { do: 'stop', reason },
];

/** Returns the initial state. Recorded damage is not trusted: it only selects what to check first. */
export function firstTransition({ damage, conflict, isForced }: RecordedState, inputs: LifecycleInputs): Transition {
  if (conflict !== undefined && !isForced) return toDiverged(conflict, inputs);
  if (damage === undefined || !canRepair(inputs)) return [{ state: 'starting' }, open];
  if (damage.cause === 'hash') return [{ state: 'starting', isSuspect: true }, open];
  return toHalted({ damage, mayOpen: true, unproven: undefined });
}

export function transition(from: Lifecycle, event: LifecycleEvent, inputs: LifecycleInputs): Transition {
  if (from.state === 'starting' && isReplaced(from, event, inputs))
    return [{ state: 'replacing' }, halt, close, { do: 'quarantine', wasRemoved: event.kind === 'end' }];
  if (from.state !== 'stopping' && from.state !== 'replacing') {
    if (event.kind === 'end') return toStopping(event.reason);
    if (event.kind === 'foreignLog') return toStopping({ kind: 'failed', cause: event.cause });
    if (event.kind === 'conflict' && from.state !== 'diverged') return toDiverged(event.conflict, inputs);
  }
  switch (from.state) {
    case 'starting':
      return whileRunning(from, event, inputs) ?? whileStarting(from, event, inputs);
    case 'serving':
      return whileRunning(from, event, inputs) ?? whileServing(from, event, inputs);
    case 'halted':
      return whileHalted(from, event, inputs);
    case 'rebuilding':
      return whileRebuilding(from, event, inputs);
    case 'diverged':
      return event.kind === 'historyConfirmed' ? [{ state: 'starting' }, close, { do: 'clearConflict' }, open] : [from];
    case 'replacing':
      return whileReplacing(from, event);
    case 'stopping':
      return [from];
  }
}

/** Whether to discard the data and rejoin. Never after serving, because a removal is then deliberate. */
function isReplaced(from: StartingState, event: LifecycleEvent, { replaces, hasServed }: LifecycleInputs): boolean {
  const hasJoinedCluster = hasServed === true || from.isPublished === true;
  if (replaces === undefined || hasJoinedCluster) return false;
  if (event.kind === 'end') return event.reason.kind === 'removed' && replaces === 'lostOrRemoved';
  return event.kind === 'foreignLog';
}

function whileReplacing(from: Lifecycle, event: LifecycleEvent): Transition {
  if (event.kind === 'quarantined') return [{ state: 'starting' }, open];
  return event.kind === 'end' && event.reason.kind !== 'removed' ? toStopping(event.reason) : [from];
}

function toDiverged(conflict: Conflict, { knowsPeers }: LifecycleInputs): Transition {
  if (!knowsPeers) return toStopping({ kind: 'diverged', conflict }, halt, close);
  return [{ state: 'diverged', conflict }, halt, close, { do: 'alarm', conflict }];
}

function toHalted(halted: Omit<HaltedState, 'state' | 'retries'>): Transition {
  return [{ state: 'halted', retries: 0, ...halted }, halt, close, { do: 'examine', damage: halted.damage }];
}

function whileRunning(
  from: StartingState | ServingState,
  event: LifecycleEvent,
  inputs: LifecycleInputs,
): Transition | undefined {
  if (event.kind === 'damaged' || event.kind === 'openFailed') {
    const { damage } = event;
    // A member without peers cannot be repaired, but it can survive a transient read error.
    const canRecover = canRepair(inputs) || (inputs.isEnabled && damage.isReadError === true);
    if (!canRecover) return toStopping({ kind: 'damaged', damage }, halt, close);
    // Keep the cause `hash`. If a read error replaced it, the files would be found intact, and the member would start
    // again as if its hash had never differed.
    const cause = from.state === 'starting' && from.isSuspect === true ? 'hash' : damage.cause;
    return toHalted({ damage: { ...damage, cause }, mayOpen: event.kind === 'damaged', unproven: from.unproven });
  }
  // Halt first, because a graceful shutdown would write to the full disk.
  if (event.kind === 'diskFull') return toStopping({ kind: 'diskFull', path: event.path }, halt);
  if (event.kind === 'scrubbed' && canRepair(inputs))
    return [{ ...from, latent: { deferrals: 0, notBeforeMs: 0, ...from.latent, damage: event.damage } }];
  if (event.kind !== 'entriesLost' || !canRepair(inputs)) return undefined;
  const abstain = { do: 'abstain', damage: event.damage } as const;
  // The abstention ends when the member applies its own publish entry, which must follow every entry that was lost. If
  // the member has published already, it must start again in order to propose a new one.
  if (from.state === 'starting' && from.isPublished !== true) return [from, abstain];
  return [{ state: 'starting', latent: from.latent }, halt, abstain, close, open];
}

function whileStarting(from: StartingState, { kind }: LifecycleEvent, inputs: LifecycleInputs): Transition {
  const { replaces, hasServed, readReplica } = inputs;
  const isPublished = from.isPublished === true || kind === 'published';
  if (from.isSuspect === true && kind !== 'hashMatched') return [{ ...from, isPublished }];
  if (!isPublished) return from.isSuspect === true ? [{ ...from, isSuspect: false }, { do: 'vote' }] : [from];
  // A replacement joins as a learner, and asks to become a voter once it has caught up. A read replica stays a learner.
  const mayBeNewReplacement = replaces !== undefined && hasServed !== true;
  const promote = mayBeNewReplacement && readReplica !== true ? [{ do: 'promote' } as const] : [];
  return [{ state: 'serving', latent: from.latent, unproven: from.unproven }, { do: 'serve' }, ...promote];
}

function whileServing(from: ServingState, { kind }: LifecycleEvent, inputs: LifecycleInputs): Transition {
  const { damage, deferrals, notBeforeMs = 0 } = from.latent ?? {};
  const isRepairDue = damage !== undefined && inputs.nowMs >= notBeforeMs;
  if (!isRepairDue || !canRepair(inputs)) return [from];
  if (kind === 'tick') return [from, { do: 'checkSafeToHalt' }];
  if (kind !== 'safeToHalt') return [from];
  // Require one more read after the halt, because the earlier reads ran while the member was serving.
  const proof = { cause: damage.cause, reads: confirmingReads - 1, sinceMs: inputs.nowMs };
  return toHalted({ damage, mayOpen: true, unproven: from.unproven, proof, deferrals });
}

function whileHalted(from: HaltedState, event: LifecycleEvent, inputs: LifecycleInputs): Transition {
  if (event.kind === 'examined')
    return event.damage === undefined ? foundIntact(from, inputs) : foundDamaged(from, event.damage, inputs);
  const { due, damage, unproven } = from;
  const isStepDue = due !== undefined && inputs.nowMs >= due.atMs;
  if (event.kind !== 'tick' || !isStepDue) return [from];
  if (due.step === 'open') return [{ state: 'starting', unproven }, close, open];
  return [
    { ...from, due: undefined },
    { do: 'examine', damage },
  ];
}

function foundIntact(from: HaltedState, inputs: LifecycleInputs): Transition {
  const { damage, unproven: before } = from;
  const { nowMs } = inputs;
  // No checksum can show a hash mismatch, but independent peers have confirmed it twice.
  if (damage.cause === 'hash') return toRebuilding(from, inputs);
  const times = before?.error === damage.error && nowMs - before.atMs < repeatWindowMs ? before.times + 1 : 1;
  // The same error recurred after several restarts, so the damage is real although the examination misses it.
  if (times >= confirmingReads && damage.isReadError !== true) return toRebuilding(from, inputs);
  const atMs = nowMs + Math.min((times - 1) * pauseMsOf(inputs), pauseMsMax);
  return [{ ...from, unproven: { error: damage.error, times, atMs: nowMs }, due: { step: 'open', atMs } }];
}

function foundDamaged(from: HaltedState, found: Damage, inputs: LifecycleInputs): Transition {
  const { nowMs } = inputs;
  const before = from.proof?.cause === found.cause ? from.proof : { cause: found.cause, reads: 0, sinceMs: nowMs };
  const proof = { ...before, reads: before.reads + 1 };
  // A short outage of shared storage fails the reads of every member at once, although no file is damaged.
  const mayBeOutage = found.isReadError === true && nowMs - proof.sinceMs < readErrorGraceMs;
  if (proof.reads < confirmingReads || mayBeOutage)
    return [{ ...from, proof, due: { step: 'examine', atMs: nowMs + pauseMsOf(inputs) } }];
  const damage = from.damage.cause === 'hash' || from.damage.cause === found.cause ? from.damage : found;
  // No peer can help yet, so defer the repair and serve the undamaged data, as a member without auto-repair would.
  const canServeUndamagedData = from.mayOpen && damage.cause === 'values';
  if (from.retries > 0 && canServeUndamagedData) {
    const { deferrals = 0 } = from;
    const notBeforeMs = nowMs + exponentialMs(deferralMs, deferrals, deferralMsMax);
    return [{ state: 'starting', latent: { damage, deferrals: deferrals + 1, notBeforeMs } }, close, open];
  }
  return toRebuilding({ ...from, damage }, inputs);
}

function toRebuilding({ damage, mayOpen, retries, deferrals }: DamagedState, inputs: LifecycleInputs): Transition {
  if (!canRepair(inputs)) return toStopping({ kind: 'damaged', damage });
  const retryAtMs = inputs.nowMs + Math.min((retries + 1) * retryElectionTimeouts * inputs.electionMs, pauseMsMax);
  return [
    { state: 'rebuilding', damage, mayOpen, retries, deferrals, retryAtMs },
    { do: 'rebuild', damage },
  ];
}

function whileRebuilding(from: RebuildingState, { kind }: LifecycleEvent, { nowMs }: LifecycleInputs): Transition {
  if (kind === 'rebuilt') return [{ state: 'starting' }, close, open];
  const hasWaitedLongEnough = kind === 'repairBlocked' && nowMs >= from.retryAtMs;
  if (kind !== 'disproven' && !hasWaitedLongEnough) return [from];
  // Read the files again, because the storage may have come back, or an operator may have fixed them. The damage was
  // proven before, so one more bad read is enough to go on with the repair.
  const { damage, mayOpen, deferrals } = from;
  const retries = kind === 'disproven' ? 0 : from.retries + 1;
  const proof = { cause: damage.cause, reads: confirmingReads, sinceMs: nowMs - readErrorGraceMs };
  return [
    { state: 'halted', damage, mayOpen, retries, deferrals, unproven: undefined, proof },
    { do: 'examine', damage },
  ];
}
