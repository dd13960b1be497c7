/**
 * Decides how `make-mirror` starts.
 *
 * A surplus key is one that the destination has, and the source lacks. It is either the destination's own, or a copy of
 * a key that the source has deleted. The contract:
 *
 * 1. A start writes only the source's current values. Only a new `--rev` replays older ones.
 * 2. It deletes a surplus key only if the source has deleted that key since the checkpoint.
 * 3. It keeps the other surplus keys only if a valid checkpoint shows that they are the destination's own, if the
 *    source's history shows that it never had them, or if the user says so. Otherwise it fails before it writes.
 */
import type { KeyDigest } from './key-digest.js';

export interface ClusterState {
  readonly clusterId: string;
  readonly revision: number;
  /** The Raft index minus the revision. Only read at the destination, and unknown if its status may not be read. */
  readonly spareEntries?: number | undefined;
}

/** A point in the source's history. */
export interface SourcePoint {
  readonly revision: number;
  /** Of the mirrored range at that revision. Unknown if `--rev` named a revision that could not be read. */
  readonly keyDigest?: KeyDigest | undefined;
}

/** A write to a cluster, with the revision that it got there. */
export interface PastWrite {
  readonly name: string;
  readonly revision: number;
}

/** A backup that predates any of the mirror's writes lacks the last put, or still has the last deleted key. */
export interface LastWrites {
  readonly lastPut?: PastWrite | undefined;
  readonly lastDeletion?: PastWrite | undefined;
}

export interface Checkpoint {
  /** The destination has received all deletions up to this point. */
  readonly source: ClusterState & SourcePoint;
  /** Set only in a local file. A checkpoint in the destination is restored or lost together with the data. */
  readonly destination?: ClusterState & LastWrites;
  /** The `--rev` with which the mirror began, or 0. */
  readonly firstRevision: number;
  /** With `--rev`: whether the destination had keys at the beginning, which may stand in for the older ones. */
  readonly isSeeded?: boolean | undefined;
  /** With `--rev`: the source's latest put that was mirrored. The key digest does not show an undone value. */
  readonly lastSourcePut?: PastWrite | undefined;
}

export interface StartState {
  /** The checkpoint of this source, or else that of any source that was mirrored to the same range. */
  readonly checkpoint: Checkpoint | undefined;
  /** The digest of the source's keys at the checkpoint's revision, or undefined if that revision cannot be read. */
  readonly digestAtCheckpoint: KeyDigest | undefined;
  readonly source: ClusterState & SourcePoint;
  readonly destination: ClusterState;
  /** Whether the destination lacks one of the last writes that the checkpoint names. */
  readonly hasLostWrites: boolean;
  /** Whether the source lacks the checkpoint's `lastSourcePut`. */
  readonly hasLostSourcePut: boolean;
  /** Whether the destination is empty, although the source has keys that `--rev` leaves out. */
  readonly lacksOlderKeys: boolean;
  /** The names that the surplus keys would have at the source, or undefined if the user may not read the destination. */
  readonly surplus: ReadonlySet<string> | undefined;
  /** Whether an earlier mirror may have left a surplus key. Only needed without a checkpoint. */
  readonly looksMirrored: boolean;
  /** The value of `--rev`, or 0. */
  readonly firstRevision: number;
  readonly startsOver: boolean;
}

export type StartFailure =
  'noCheckpoint' | 'compacted' | 'otherSource' | 'sourceRestored' | 'destinationReplaced' | 'emptied';

export interface RunPlan {
  readonly kind: 'run';
  /** The watch begins after this point. */
  readonly from: SourcePoint;
  /** The keys are copied at this revision, if any. Up to it, the watch forwards only the deletions of surplus keys. */
  readonly copyRevision: number | undefined;
}

export type StartPlan = RunPlan | { readonly kind: 'fail'; readonly reason: StartFailure };

export function planStart(state: StartState): StartPlan {
  const { checkpoint, source, surplus, firstRevision } = state;
  const copy = (from: SourcePoint): RunPlan => ({ kind: 'run', from, copyRevision: source.revision });
  if (firstRevision === checkpoint?.firstRevision && checkpoint.isSeeded && state.lacksOlderKeys)
    return { kind: 'fail', reason: 'emptied' };
  // The same `--rev` into the same destination is a restart. Otherwise it names a new starting point.
  if (firstRevision > 0 && (firstRevision !== checkpoint?.firstRevision || isDestinationReplaced(state)))
    return { kind: 'run', from: { revision: firstRevision - 1 }, copyRevision: undefined };
  const mayKeepSurplus = surplus?.size === 0 || state.startsOver;
  if (checkpoint === undefined)
    return state.looksMirrored && !mayKeepSurplus ? { kind: 'fail', reason: 'noCheckpoint' } : copy(source);
  const reason = obstacleTo(checkpoint, state);
  if (reason === undefined)
    return copy(surplus?.size === 0 ? source : { ...checkpoint.source, keyDigest: state.digestAtCheckpoint });
  // With `--rev`, a copy leaves out the older values that a restore brings back. A restore can look like a compaction.
  return mayKeepSurplus && firstRevision === 0 ? copy(source) : { kind: 'fail', reason };
}

/** Returns why the source's history since the checkpoint may lack a deletion that the destination needs. */
function obstacleTo(saved: Checkpoint, state: StartState) {
  const { source, digestAtCheckpoint } = state;
  if (saved.source.clusterId !== source.clusterId) return 'otherSource';
  if (saved.source.revision > source.revision || state.hasLostSourcePut) return 'sourceRestored';
  if (isDestinationReplaced(state)) return 'destinationReplaced';
  if (digestAtCheckpoint === undefined) return 'compacted';
  // etcd's restore keeps the cluster ID, and reuses revisions.
  return (saved.source.keyDigest ?? digestAtCheckpoint) === digestAtCheckpoint ? undefined : 'sourceRestored';
}

export function isDestinationReplaced({ checkpoint, destination, hasLostWrites }: StartState): boolean {
  const before = checkpoint?.destination ?? destination;
  const hasGoneBack = before.revision > destination.revision || hasLostEntries(before, destination);
  return hasLostWrites || before.clusterId !== destination.clusterId || hasGoneBack;
}

/** A member reads its index and its revision one after the other, and may apply entries in between. */
const spareEntriesTolerance = 10_000;

type Entries = Pick<ClusterState, 'spareEntries'>;

/**
 * Each revision takes a Raft entry, so the number of spare entries never falls in one history. A restore starts the log
 * anew. This shows even if it has raised the revision and compacted it, so that no write can be looked up.
 */
export const hasLostEntries = ({ spareEntries: before }: Entries, { spareEntries: now }: Entries): boolean =>
  before !== undefined && now !== undefined && now < before - spareEntriesTolerance;

/** Whether the copy includes a key. With `--rev`, the mirror leaves out the keys that have not changed since. */
export const isCopied = ({ firstRevision }: StartState, modRevision: number): boolean => modRevision >= firstRevision;

export interface SourceChange {
  readonly name: string;
  readonly revision: number;
  readonly isDeletion: boolean;
}

/** Decides what to do with a change that the watch delivers. */
export function planChange(
  { copyRevision = 0 }: RunPlan,
  { surplus }: StartState,
  change: SourceChange,
): 'forward' | 'skip' | 'forwardIfSourceLacksKey' {
  if (change.revision > copyRevision) return 'forward';
  if (!change.isDeletion) return 'skip';
  if (surplus === undefined) return 'forwardIfSourceLacksKey';
  return surplus.has(change.name) ? 'forward' : 'skip';
}
