/**
 * Decides how `make-mirror` starts.
 *
 * Contract: a mirror that has run before replays every change since its checkpoint, or fails. A copy alone would keep
 * the keys that were deleted meanwhile, and they cannot be pruned, because they look like the destination's own. So a
 * checkpoint is dropped only if the mirrored range of the destination is empty, or if the user asks for it.
 */

export interface ClusterState {
  readonly clusterId: string;
  readonly revision: number;
}

export interface Checkpoint {
  /** The destination has received all changes up to this revision, except keys that the first copy has yet to write. */
  readonly source: ClusterState;
  /** Set only in a local file. A checkpoint in the destination is restored or lost together with the data. */
  readonly destination?: ClusterState;
  /** The `--rev` with which the mirror began, or 0. */
  readonly firstRevision: number;
}

export interface StartState {
  /** The checkpoint of this source, or else that of any source that was mirrored to the same range. */
  readonly checkpoint: Checkpoint | undefined;
  readonly isCheckpointCompacted: boolean;
  readonly source: ClusterState;
  readonly destination: ClusterState;
  readonly isDestinationEmpty: boolean;
  /** The value of `--rev`, or 0 if the mirror copies the existing keys. */
  readonly firstRevision: number;
  readonly startsOver: boolean;
}

export type StartFailure = 'compacted' | 'otherSource' | 'sourceWentBack' | 'destinationReplaced';

/** A mirror that starts brings the destination to `revision` if `copiesKeys` is set, then replays all later changes. */
export type StartPlan =
  | { readonly kind: 'fresh' | 'resume'; readonly revision: number; readonly copiesKeys: boolean }
  | { readonly kind: 'fail'; readonly reason: StartFailure };

export function planStart(state: StartState): StartPlan {
  const { checkpoint, source, firstRevision } = state;
  const copiesKeys = firstRevision === 0;
  const fresh = { kind: 'fresh', revision: copiesKeys ? source.revision : firstRevision - 1, copiesKeys } as const;
  if (checkpoint === undefined || state.isDestinationEmpty || state.startsOver) return fresh;
  // The same `--rev` is a restart of the same command. Another one names a new starting point.
  if (!copiesKeys && firstRevision !== checkpoint.firstRevision) return fresh;
  const reason = obstacleTo(checkpoint, state);
  if (reason !== undefined) return { kind: 'fail', reason };
  return { kind: 'resume', revision: checkpoint.source.revision, copiesKeys };
}

function obstacleTo(saved: Checkpoint, { source, destination, isCheckpointCompacted }: StartState) {
  if (saved.source.clusterId !== source.clusterId) return 'otherSource';
  if (saved.source.revision > source.revision) return 'sourceWentBack';
  const before = saved.destination ?? destination;
  if (before.clusterId !== destination.clusterId || before.revision > destination.revision)
    return 'destinationReplaced';
  return isCheckpointCompacted ? 'compacted' : undefined;
}
