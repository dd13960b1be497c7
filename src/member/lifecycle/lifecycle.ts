/**
 * The lifecycle of a member: its states, and the one function that leads from each to the next. `supervisor.ts` carries
 * the effects out, on a real machine and in the simulator. `docs/internals/decisions/repair.md` has the rules.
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
 * With `--replace-lost-member`, a member whose data belongs to a former member of the cluster sets it aside. Its next
 * `open` finds no data, and joins under a new ID:
 *
 *         starting --- removed, or the empty log of another ID ---> replacing --- quarantined ---> starting
 *
 * Invariant: files are changed only in `rebuilding`, which is reached through `halted`, and in `replacing`, which is
 * reached only before the process has served.
 */

import { exponentialMs } from '../../base/backoff.js';
import type { Conflict } from '../damage/history.js';
import type { Damage } from '../damage/status.js';

/** Damage is proven when this many reads in a row have found it. */
const proofReads = 3;
/** Storage that returns errors gets at least this long to come back. */
const readErrorMs = 3000;
/** The same damage counts as repeated within this time. */
const repeatWindowMs = 60_000;
const retryElections = 5;
const pauseMsMax = 30_000;
/** A member that has found no help serves for this long before it halts again, and longer each time. */
const deferralMs = 15_000;
const deferralMsMax = 600_000;

/** Damage that a server has reported, but that the files did not show. */
interface Unproven {
  readonly error: string;
  readonly times: number;
  readonly atMs: number;
}

interface Running {
  /** Proven damage in a part that no request has needed. It is repaired once the others can do without this member. */
  readonly latent?: { readonly damage: Damage; readonly deferrals: number; readonly notBeforeMs: number } | undefined;
  readonly unproven?: Unproven | undefined;
}

interface Starting extends Running {
  readonly state: 'starting';
  readonly isPublished?: boolean;
  /** Its hash differed before the restart. It neither votes nor serves until it has been compared again. */
  readonly isSuspect?: boolean;
}

interface Serving extends Running {
  readonly state: 'serving';
}

interface Damaged {
  readonly damage: Damage;
  /** False if a server has failed to start on these files. */
  readonly mayOpen: boolean;
  /** How often the rebuild has found no help. */
  readonly retries: number;
  /** How often the member has gone back to serving on these files. */
  readonly deferrals?: number | undefined;
}

/** No server runs, and the files are read again. */
interface Halted extends Damaged {
  readonly state: 'halted';
  readonly unproven: Unproven | undefined;
  /** What the last reads in a row have found. */
  readonly proof?: { readonly cause: Damage['cause']; readonly reads: number; readonly sinceMs: number };
  /** Undefined while the files are being read. */
  readonly due?: { readonly step: 'examine' | 'open'; readonly atMs: number } | undefined;
}

interface Rebuilding extends Damaged {
  readonly state: 'rebuilding';
  readonly retryAtMs: number;
}

export type Lifecycle =
  | Starting
  | Serving
  | Halted
  | Rebuilding
  /** Halted until a person decides, because its committed history contradicts a peer's. */
  | { readonly state: 'diverged'; readonly conflict: Conflict }
  | { readonly state: 'replacing' }
  | { readonly state: 'stopping' };

export type Ending =
  | { readonly why: 'asked' | 'removed' }
  | { readonly why: 'failed'; readonly cause: unknown }
  | { readonly why: 'diskFull'; readonly path: string }
  | { readonly why: 'damaged'; readonly damage: Damage }
  | { readonly why: 'diverged'; readonly conflict: Conflict };

export type LifecycleEvent =
  | { readonly kind: 'tick' }
  /** The member has applied the entry that announces this start, and so every entry before it. */
  | { readonly kind: 'published' }
  /** The server cannot go on, or could not be started. */
  | { readonly kind: 'damaged' | 'openFailed'; readonly damage: Damage }
  /** The scrub has proven damage that the server has not run into. */
  | { readonly kind: 'scrubbed'; readonly damage: Damage }
  /** The others can do without this member while it repairs itself. */
  | { readonly kind: 'spared' }
  /** The member waits for space on the disk of `path`, and the others can do without it. */
  | { readonly kind: 'diskFull'; readonly path: string }
  | { readonly kind: 'hashMatched' }
  /** The leader counts on entries that the log lacks. */
  | { readonly kind: 'entriesLost'; readonly damage: Damage }
  | { readonly kind: 'examined'; readonly damage: Damage | undefined }
  /** `disproven`: just before they would have been replaced, the files could be read again. */
  | { readonly kind: 'rebuilt' | 'disproven' | 'unhelped' }
  | { readonly kind: 'conflict'; readonly conflict: Conflict }
  | { readonly kind: 'historyConfirmed' }
  /** The server could not be started, because its empty log was created for another member. */
  | { readonly kind: 'logOfAnother'; readonly cause: unknown }
  | { readonly kind: 'quarantined' }
  | { readonly kind: 'end'; readonly ending: Ending };

export type Effect =
  /** Starts a server on the files. It loads their last commit, and applies the log after it. */
  | { readonly do: 'open' }
  /** Ends a repair and its abstention, and admits clients. */
  | { readonly do: 'serve' }
  /** Stops the server where it is, without a commit. */
  | { readonly do: 'halt' }
  /** Closes the files and the connections to peers. */
  | { readonly do: 'close' }
  /** Reads the files past the cache. */
  | { readonly do: 'examine'; readonly damage: Damage }
  | { readonly do: 'askToBeSpared' }
  /** Lets a suspect vote again. */
  | { readonly do: 'vote' }
  | { readonly do: 'abstain'; readonly damage: Damage }
  /** Gathers evidence from the peers, and follows `planRepair`. */
  | { readonly do: 'rebuild'; readonly damage: Damage }
  /** Records the conflict, raises CORRUPT, and keeps comparing histories. */
  | { readonly do: 'alarm'; readonly conflict: Conflict }
  | { readonly do: 'forgetConflict' }
  /** Sets the log and the values aside. */
  | { readonly do: 'quarantine'; readonly wasRemoved: boolean }
  /** Makes this member a voter if it is a learner. */
  | { readonly do: 'promote' }
  | { readonly do: 'stop'; readonly ending: Ending };

export interface Facts {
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

/** What an earlier process has left unresolved. */
export interface Recorded {
  readonly damage: Damage | undefined;
  readonly conflict: Conflict | undefined;
  /** `--force-new-cluster`: a person has chosen this member's history. */
  readonly isForced: boolean;
}

const open = { do: 'open' } as const;
const halt = { do: 'halt' } as const;
const close = { do: 'close' } as const;

const canRepair = ({ isEnabled, knowsPeers }: Facts): boolean => isEnabled && knowsPeers;
const pauseMsOf = ({ electionMs }: Facts): number => Math.min(electionMs, 1000);
const stopping = (ending: Ending, ...first: Effect[]): Transition => [
  { state: 'stopping' },
  ...first,
  { do: 'stop', ending },
];

/** No recorded verdict is trusted. It only says what to check first. */
export function firstTransition({ damage, conflict, isForced }: Recorded, facts: Facts): Transition {
  if (conflict !== undefined && !isForced) return diverging(conflict, facts);
  if (damage === undefined || !canRepair(facts)) return [{ state: 'starting' }, open];
  if (damage.cause === 'hash') return [{ state: 'starting', isSuspect: true }, open];
  return halting({ damage, mayOpen: true, unproven: undefined });
}

export function transition(now: Lifecycle, event: LifecycleEvent, facts: Facts): Transition {
  if (now.state === 'starting' && isReplaced(now, event, facts))
    return [{ state: 'replacing' }, halt, close, { do: 'quarantine', wasRemoved: event.kind === 'end' }];
  if (now.state !== 'stopping' && now.state !== 'replacing') {
    if (event.kind === 'end') return stopping(event.ending);
    if (event.kind === 'logOfAnother') return stopping({ why: 'failed', cause: event.cause });
    if (event.kind === 'conflict' && now.state !== 'diverged') return diverging(event.conflict, facts);
  }
  switch (now.state) {
    case 'starting':
      return whileRunning(now, event, facts) ?? whileStarting(now, event, facts);
    case 'serving':
      return whileRunning(now, event, facts) ?? whileServing(now, event, facts);
    case 'halted':
      return whileHalted(now, event, facts);
    case 'rebuilding':
      return whileRebuilding(now, event, facts);
    case 'diverged':
      return event.kind === 'historyConfirmed' ? [{ state: 'starting' }, close, { do: 'forgetConflict' }, open] : [now];
    case 'replacing':
      return whileReplacing(now, event);
    case 'stopping':
      return [now];
  }
}

/** A member that is removed while it serves just stops, because the operator wants it gone. */
function isReplaced(now: Starting, event: LifecycleEvent, { replaces, hasServed }: Facts): boolean {
  if (replaces === undefined || hasServed === true || now.isPublished === true) return false;
  if (event.kind === 'end') return event.ending.why === 'removed' && replaces === 'lostOrRemoved';
  return event.kind === 'logOfAnother';
}

function whileReplacing(now: Lifecycle, event: LifecycleEvent): Transition {
  if (event.kind === 'quarantined') return [{ state: 'starting' }, open];
  return event.kind === 'end' && event.ending.why !== 'removed' ? stopping(event.ending) : [now];
}

function diverging(conflict: Conflict, { knowsPeers }: Facts): Transition {
  if (!knowsPeers) return stopping({ why: 'diverged', conflict }, halt, close);
  return [{ state: 'diverged', conflict }, halt, close, { do: 'alarm', conflict }];
}

function halting(halted: Omit<Halted, 'state' | 'retries'>): Transition {
  return [{ state: 'halted', retries: 0, ...halted }, halt, close, { do: 'examine', damage: halted.damage }];
}

function whileRunning(now: Starting | Serving, event: LifecycleEvent, facts: Facts): Transition | undefined {
  if (event.kind === 'damaged' || event.kind === 'openFailed') {
    const { damage } = event;
    // A member without peers cannot be repaired, but it can outlast a failed read.
    const goesOn = canRepair(facts) || (facts.isEnabled && damage.isReadError === true);
    if (!goesOn) return stopping({ why: 'damaged', damage }, halt, close);
    // A failed read must not clear a suspicion.
    const cause = now.state === 'starting' && now.isSuspect === true ? 'hash' : damage.cause;
    return halting({ damage: { ...damage, cause }, mayOpen: event.kind === 'damaged', unproven: now.unproven });
  }
  // An orderly stop would have to write.
  if (event.kind === 'diskFull') return stopping({ why: 'diskFull', path: event.path }, halt);
  if (event.kind === 'scrubbed' && canRepair(facts))
    return [{ ...now, latent: { deferrals: 0, notBeforeMs: 0, ...now.latent, damage: event.damage } }];
  if (event.kind !== 'entriesLost' || !canRepair(facts)) return undefined;
  const abstain = { do: 'abstain', damage: event.damage } as const;
  // Only an entry that is proposed after the loss can end the abstention.
  if (now.state === 'starting' && now.isPublished !== true) return [now, abstain];
  return [{ state: 'starting', latent: now.latent }, halt, abstain, close, open];
}

function whileStarting(now: Starting, { kind }: LifecycleEvent, facts: Facts): Transition {
  const { replaces, hasServed, readReplica } = facts;
  const isPublished = now.isPublished === true || kind === 'published';
  if (now.isSuspect === true && kind !== 'hashMatched') return [{ ...now, isPublished }];
  if (!isPublished) return now.isSuspect === true ? [{ ...now, isSuspect: false }, { do: 'vote' }] : [now];
  const promote =
    replaces !== undefined && hasServed !== true && readReplica !== true ? [{ do: 'promote' } as const] : [];
  return [{ state: 'serving', latent: now.latent, unproven: now.unproven }, { do: 'serve' }, ...promote];
}

function whileServing(now: Serving, { kind }: LifecycleEvent, facts: Facts): Transition {
  const { damage, deferrals, notBeforeMs = 0 } = now.latent ?? {};
  if (damage === undefined || facts.nowMs < notBeforeMs || !canRepair(facts)) return [now];
  if (kind === 'tick') return [now, { do: 'askToBeSpared' }];
  if (kind !== 'spared') return [now];
  // The reads so far were made while the member served.
  const proof = { cause: damage.cause, reads: proofReads - 1, sinceMs: facts.nowMs };
  return halting({ damage, mayOpen: true, unproven: now.unproven, proof, deferrals });
}

function whileHalted(now: Halted, event: LifecycleEvent, facts: Facts): Transition {
  if (event.kind === 'examined')
    return event.damage === undefined ? foundIntact(now, facts) : foundDamaged(now, event.damage, facts);
  const { due, damage, unproven } = now;
  if (event.kind !== 'tick' || due === undefined || facts.nowMs < due.atMs) return [now];
  if (due.step === 'open') return [{ state: 'starting', unproven }, close, open];
  return [
    { ...now, due: undefined },
    { do: 'examine', damage },
  ];
}

function foundIntact(now: Halted, facts: Facts): Transition {
  const { damage, unproven: before } = now;
  const { nowMs } = facts;
  // No checksum shows this. Independent witnesses have proven it twice.
  if (damage.cause === 'hash') return rebuilding(now, facts);
  const times = before?.error === damage.error && nowMs - before.atMs < repeatWindowMs ? before.times + 1 : 1;
  // One server after the other has read the same wrong bytes, in a place that the examination does not cover.
  if (times >= proofReads && damage.isReadError !== true) return rebuilding(now, facts);
  const atMs = nowMs + Math.min((times - 1) * pauseMsOf(facts), pauseMsMax);
  return [{ ...now, unproven: { error: damage.error, times, atMs: nowMs }, due: { step: 'open', atMs } }];
}

function foundDamaged(now: Halted, found: Damage, facts: Facts): Transition {
  const { nowMs } = facts;
  const before = now.proof?.cause === found.cause ? now.proof : { cause: found.cause, reads: 0, sinceMs: nowMs };
  const proof = { ...before, reads: before.reads + 1 };
  if (proof.reads < proofReads || (found.isReadError === true && nowMs - proof.sinceMs < readErrorMs))
    return [{ ...now, proof, due: { step: 'examine', atMs: nowMs + pauseMsOf(facts) } }];
  const damage = now.damage.cause === 'hash' || now.damage.cause === found.cause ? now.damage : found;
  // With repairs off, a restarted member would serve whatever does not need the damaged part.
  if (now.retries > 0 && now.mayOpen && damage.cause === 'values') {
    const { deferrals = 0 } = now;
    const notBeforeMs = nowMs + exponentialMs(deferralMs, deferrals, deferralMsMax);
    return [{ state: 'starting', latent: { damage, deferrals: deferrals + 1, notBeforeMs } }, close, open];
  }
  return rebuilding({ ...now, damage }, facts);
}

function rebuilding({ damage, mayOpen, retries, deferrals }: Damaged, facts: Facts): Transition {
  if (!canRepair(facts)) return stopping({ why: 'damaged', damage });
  const retryAtMs = facts.nowMs + Math.min((retries + 1) * retryElections * facts.electionMs, pauseMsMax);
  return [
    { state: 'rebuilding', damage, mayOpen, retries, deferrals, retryAtMs },
    { do: 'rebuild', damage },
  ];
}

function whileRebuilding(now: Rebuilding, { kind }: LifecycleEvent, { nowMs }: Facts): Transition {
  if (kind === 'rebuilt') return [{ state: 'starting' }, close, open];
  if (kind !== 'disproven' && (kind !== 'unhelped' || nowMs < now.retryAtMs)) return [now];
  // The storage may have come back, or a person may have put the files right.
  const { damage, mayOpen, deferrals } = now;
  const retries = kind === 'disproven' ? 0 : now.retries + 1;
  const proof = { cause: damage.cause, reads: proofReads, sinceMs: nowMs - readErrorMs };
  return [
    { state: 'halted', damage, mayOpen, retries, deferrals, unproven: undefined, proof },
    { do: 'examine', damage },
  ];
}
