/** A member's repair progress, as reported at `/quorate/repair`. `docs/how-to/repair.md` describes the phases. */
import { fieldOf } from '../base/text/json.js';
import type { AdviceKind } from './advice.js';

export const repairAdvice = {
  waiting: 'repairWaiting',
  receiving: 'repairReceiving',
  loading: 'repairLoading',
  'catching-up': 'repairCatchingUp',
} as const satisfies Record<string, AdviceKind>;

export type RepairProgress = {
  readonly phase: keyof typeof repairAdvice;
  /** The member's description of its current step. */
  readonly detail: string;
  readonly receivedBytes: number;
  /** Set if the member waits for an operator, because its history conflicts with a peer's. */
  readonly conflict?: { readonly revision: number };
  /** Set if its last attempt has failed for lack of disk space. */
  readonly shortage?: { readonly freeBytes: number };
};

/** Reads the parsed JSON response. Returns undefined unless a repair is under way. */
export function parseRepair(response: unknown): RepairProgress | undefined {
  const [phase, detail, received, failure, free] = ['phase', 'detail', 'receivedBytes', 'failure', 'freeBytes'].map(
    (name) => fieldOf(fieldOf(response, 'repair'), name),
  );
  if (!isPhase(phase)) return undefined;
  return {
    phase,
    detail: typeof detail === 'string' ? detail : '',
    receivedBytes: positiveOrZero(received),
    ...(fieldOf(fieldOf(response, 'repair'), 'isDiverged') === true && {
      conflict: { revision: positiveOrZero(fieldOf(response, 'revision')) },
    }),
    ...(failure === 'no space left on device' && { shortage: { freeBytes: positiveOrZero(free) } }),
  };
}

const positiveOrZero = (bytes: unknown): number => (typeof bytes === 'number' && bytes > 0 ? bytes : 0);

const isPhase = (phase: unknown): phase is RepairProgress['phase'] =>
  typeof phase === 'string' && Object.hasOwn(repairAdvice, phase);
