/**
 * Bugs that can be planted into a simulated member. Each one breaks a rule of durability, and so tests the checker
 * itself.
 *
 * They exist only in the simulation. Production code does not know about them.
 */
export const faults = [
  /** WAL batches are reported as durable as soon as they are submitted. */
  'reportedBeforeDurable',
  /** The torn end of a log is not truncated, and writing continues after it. */
  'tornEndKept',
  /** Records of the value store, including the applied index, reach the disk before the values that they refer to. */
  'recordsAhead',
  /** Startup does not recover the hard state (term, vote and commit index). */
  'hardStateForgotten',
  /** Value store commits are reported before they are durable, so snapshots and WAL release run too early. */
  'commitReportedEarly',
  /** The records of leases do not reach the disk. */
  'leasesLost',
  /** The values of a commit reach the catalog before its records. */
  'commitTorn',
  /** Values are committed while an entry is only partly applied. */
  'partCommitted',
  /** The entire log is released. */
  'releasedTooFar',
  /** A start does not read the last entry of the log. */
  'lastEntryForgotten',
  /** The member's clock runs at twice the normal rate. */
  'clockTooFast',
  /** The folder of the values is not synced after a file is created or renamed. */
  'folderNotSynced',
  /** The catalog lists blocks that were not synced. */
  'valuesNotSynced',
  /** Value files are deleted before their copy is durable. */
  'copyNotSynced',
  /** A catalog commit is not synced, so the log is purged ahead of the catalog. */
  'catalogNotSynced',
] as const;

export type MemberFault = (typeof faults)[number];

const entriesLost = /^lost: entries \d+ to \d+ were applied/;
const logUnreadable = /^a start finds damage: \S+\/wal/;
const fileMissing = /^a start finds damage: \S+\.values: bytes \d+ to \d+ are missing/;
const blockDamaged = /\.values: bytes \d+ to \d+ are damaged/;
const valuesBehindLog = /^a start finds damage: .* does not match with snapshot/;
/** The state, a revision, a range, a write's outcome, a watch or the leases differ from the model. */
const stateDiffers = /^(state of member |revision \d+ is|range |request \d+: found|events from|keys of \d+:|leases:)/;

/** The violations that each fault must cause in a member without peers. */
export const memberViolations: Readonly<Record<MemberFault, readonly RegExp[]>> = {
  reportedBeforeDurable: [entriesLost],
  tornEndKept: [entriesLost, logUnreadable],
  recordsAhead: [stateDiffers],
  hardStateForgotten: [/^the values are never ahead of the log/, /^index of an entry:/],
  commitReportedEarly: [valuesBehindLog],
  leasesLost: [/^leases:/, /^state of member .*: lease \d+ is missing/],
  commitTorn: [stateDiffers],
  partCommitted: [stateDiffers, /^a watch is told of revision/],
  releasedTooFar: [logUnreadable],
  lastEntryForgotten: [entriesLost],
  clockTooFast: [/^lease \d+ ends at/],
  folderNotSynced: [fileMissing, valuesBehindLog],
  valuesNotSynced: [fileMissing, blockDamaged],
  copyNotSynced: [fileMissing, blockDamaged],
  catalogNotSynced: [valuesBehindLog, fileMissing, /^a start finds damage: \S+\/catalog/],
};

/** Planted bugs that break the six rules of repairs. `incidents.ts` detects them. */
export const incidentFaults = [
  /** A single failed read triggers a repair. */
  'damageNotProven',
  /** A damaged member does nothing while another one is damaged too. */
  'majorityGivesUp',
  /** A repair copies any follower's database without verifying it. */
  'sourceNotVouched',
  /** A member whose data was copied from a peer counts as independent confirmation of that data. */
  'copyIsWitness',
  /** A member follows a leader whose history conflicts with its own. */
  'conflictIgnored',
  /** A repair deletes the files that the previous repair quarantined, even if they are the last copy. */
  'lastCopyDeleted',
  /** A membership change counts every connected member as healthy. */
  'abstainerCounted',
  /** A member that cannot be repaired yet tells its operator to delete its data. */
  'deletionAdvised',
  /** A repair of the values drops the entries after the peer's snapshot. */
  'entriesNotKept',
] as const;

/** Planted bugs in repairs. They are detected only if disks are damaged. */
export const repairFaults = [
  /** A member that has lost its log votes before it has caught up. */
  'votesTooEarly',
  /** A damaged log is cut off at the damage, as if that were a torn write. */
  'damagedLogCut',
  /** The second copy of term and vote is not kept up to date. */
  'voteNotCopied',
  ...incidentFaults,
] as const;

/**
 * All planted bugs. Two affect only clusters: `voteForgotten` (startup ignores the vote in both the WAL and its second
 * copy) and `replacedEntriesReturn` (see `past-faults.ts`).
 */
export type Fault = MemberFault | (typeof repairFaults)[number] | 'voteForgotten' | 'replacedEntriesReturn' | 'none';
