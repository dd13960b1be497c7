/** Damage to a member's stored data, as it is reported to the lifecycle. */

/**
 * `values`: a value file or the catalog. `log`: a segment of the log, or entries that the member has acknowledged are
 * missing. `hash`: the files are intact, but the data differs from that of a majority.
 */
export const repairCauses = ['values', 'log', 'hash'] as const;
export type RepairCause = (typeof repairCauses)[number];

export type Damage = {
  readonly cause: RepairCause;
  /** Empty if no single file is damaged. */
  readonly path: string;
  /** What is wrong and where, in one line. */
  readonly error: string;
  /** True for an I/O error, where the stored bytes may still be intact. */
  readonly isReadError?: boolean;
};
