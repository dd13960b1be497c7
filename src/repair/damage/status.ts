/** What was damaged, and how far its repair has come. `docs/how-to/repair.md` describes the phases. */
import { fieldOf } from '../../base/text/json.js';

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

export const repairPhases = ['waiting', 'receiving', 'loading', 'catching-up', 'done'] as const;
export type RepairPhase = (typeof repairPhases)[number];

export const noSpaceFailure = 'no space left on device';

export type RepairStatus = Damage & {
  readonly phase: RepairPhase;
  /** What the member does or waits for, in one sentence. */
  readonly detail: string;
  /** Why the last attempt has failed, without any path. Empty if there was no failure. The member retries. */
  readonly failure: string;
  /** The free disk space at the failed attempt, or 0 if there was no failure. */
  readonly freeBytes: number;
  /** False if entries that the member has acknowledged may be missing. It then takes no part in elections. */
  readonly votes: boolean;
  /** How much of a peer's database has arrived. */
  readonly receivedBytes: number;
  /** Milliseconds since 1970. `endedAtMs` is 0 until the repair is done. */
  readonly beganAtMs: number;
  readonly endedAtMs: number;
  /** The folder with the damaged files. Empty while they are still in place. */
  readonly setAside: string;
  /** The member waits for an operator, because its history conflicts with a peer's. */
  readonly isDiverged?: boolean;
};

export function waitingStatus({ cause, path, error }: Damage, votes: boolean): RepairStatus {
  const none = { detail: '', failure: '', freeBytes: 0, receivedBytes: 0, beganAtMs: 0, endedAtMs: 0, setAside: '' };
  return { cause, path, error, phase: 'waiting', votes, ...none };
}

export function stringField(json: unknown, name: string): string {
  const value = fieldOf(json, name);
  return typeof value === 'string' ? value : '';
}

export function countField(json: unknown, name: string): number {
  const value = fieldOf(json, name);
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : 0;
}

export function parseDamage(json: unknown): Damage | undefined {
  const cause = repairCauses.find((each) => each === fieldOf(json, 'cause'));
  return cause && { cause, path: stringField(json, 'path'), error: stringField(json, 'error') };
}

/** Reads the repair from a member's response to `GET /quorate/repair`. Returns undefined if there is none. */
export function repairOf(response: unknown): RepairStatus | undefined {
  const json = fieldOf(response, 'repair');
  const damage = parseDamage(json);
  const phase = repairPhases.find((each) => each === fieldOf(json, 'phase'));
  if (damage === undefined || phase === undefined) return undefined;
  return {
    ...damage,
    phase,
    detail: stringField(json, 'detail'),
    failure: stringField(json, 'failure'),
    freeBytes: countField(json, 'freeBytes'),
    votes: fieldOf(json, 'votes') === true,
    receivedBytes: countField(json, 'receivedBytes'),
    beganAtMs: countField(json, 'beganAtMs'),
    endedAtMs: countField(json, 'endedAtMs'),
    setAside: stringField(json, 'setAside'),
  };
}
