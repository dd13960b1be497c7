/**
 * Decides what a member does about a restore that its deployment requests at every start, as the Helm chart does.
 *
 * The request stays in the configuration, so it must take effect only once. A member that is restored leaves a record in
 * the backup location, which outlives volumes and deployments, and a marker on its volume.
 *
 * Invariants: no data is replaced, no member is restored twice, and no member starts on data from before the request.
 */

export interface Volume {
  readonly hasData: boolean;
  /** True if the volume has the marker for this restore request. */
  readonly isMarked: boolean;
}

/**
 * The restore parameters that all members must share. The first member records them, because the backup changes once
 * members are running.
 */
export interface RestoreRecord {
  readonly member: string;
  readonly chain: string;
  readonly bumpRevision: number;
  readonly founders: readonly string[];
}

export type Step =
  /** Builds a data directory beside the real one. */
  | 'stage'
  | 'record'
  /** Moves the staged directory and the marker into place, in one rename. */
  | 'install'
  /** Leaves the volume empty, so that the member joins the restored cluster. */
  | 'mark';

/**
 * Decides from the volume alone, or returns undefined if the records are needed. A member with data must start even
 * while the location is unreachable.
 */
export function decideFromVolume({ hasData, isMarked }: Volume): 'start' | 'refuse' | undefined {
  if (!hasData) return undefined;
  return isMarked ? 'start' : 'refuse';
}

/** The steps for an empty volume. The record precedes the data, so a kill between the two cannot allow a second restore. */
export function stepsFor(member: string, founders: readonly string[], records: readonly RestoreRecord[]): Step[] {
  const isDue = records.every((record) => record.member !== member && record.founders.join() === founders.join());
  return isDue ? ['stage', 'record', 'install'] : ['mark'];
}
