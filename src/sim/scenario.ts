/** A scenario: the circumstances in which etcd once broke a promise, and the same mistake to plant here. */
import type { Stage, StageFault, StageOptions } from './stage.js';

export interface Scenario {
  /** Number of the issue in github.com/etcd-io/etcd. */
  readonly issue: number;
  /** The promise that etcd broke and that holds here. */
  readonly holds: string;
  readonly stage?: StageOptions;
  play(stage: Stage): void;
  /** The planted mistake. A scenario that does not fail with it proves nothing. */
  readonly fault: StageFault;
  /** The judge's message when the mistake is planted. */
  readonly seen: RegExp;
}
