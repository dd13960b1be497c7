/** What was damaged, and how far its repair has come. `docs/how-to/repair.md` describes the phases. */
import { countField, fieldOf, stringField } from '../../base/text/json.js';
import { type Damage, repairCauses } from '../../member/ports/damage.js';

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
