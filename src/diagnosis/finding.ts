/** The result of a rule: a row of `advice.ts`, and the values that fill it in. */
import type { AdviceKind } from './advice.js';
import type { Members } from './state.js';
import type { Values, Variant } from './template.js';

/** `broken`: something does not work now. `risky`: it works, but not for long, or not after the next failure. */
export type Level = 'broken' | 'risky';

export interface Finding {
  readonly kind: AdviceKind;
  readonly level: Level;
  readonly values: Values;
  /** The members that it is about. Set only where the dashboard needs more than their names. */
  readonly members?: Members;
  readonly variant?: Variant | undefined;
  /** Repeats the steps once for each of these, in place of `values`. */
  readonly stepValues?: readonly Values[];
  /** The cluster cannot commit, so the advice must not include commands that write. */
  readonly lacksQuorum?: true;
}

export const risky = (kind: AdviceKind, values: Values = {}): Finding => ({ kind, level: 'risky', values });
export const broken = (kind: AdviceKind, values: Values): Finding => ({ kind, level: 'broken', values });
