/** A scenario: a script of the circumstances in which a bug once broke a promise, and the same mistake to plant. */
import { firstSeedThatShows } from '../faults/detection.js';
import { ScriptedCluster, type ScriptedClusterOptions, type ScriptedFault } from './scripted-cluster.js';

export interface Scenario {
  /** The promise that was broken and that holds now. */
  readonly holds: string;
  readonly cluster?: ScriptedClusterOptions;
  play(cluster: ScriptedCluster): void;
  /** The planted mistake. A scenario that does not fail with it proves nothing. */
  readonly fault: ScriptedFault;
  /** The violation that is reported when the mistake is planted. */
  readonly seen: RegExp;
}

/** A scenario of a bug in etcd. */
export interface EtcdIssue extends Scenario {
  /** Number of the issue in github.com/etcd-io/etcd. */
  readonly issue: number;
}

/** The script decides what happens. The seed only varies delays. */
const seeds = [1, 2];

/** Throws if a rule is broken. */
export function runScenario(scenario: Scenario): void {
  for (const seed of seeds) run(scenario, seed, 'none');
}

/** Whether the expected violation is reported with the mistake planted. Throws if a run fails in any other way. */
export function detectsMistake(scenario: Scenario): boolean {
  return firstSeedThatShows([scenario.seen], seeds, (seed) => run(scenario, seed, scenario.fault)) !== undefined;
}

function run({ cluster: options = {}, play }: Scenario, seed: number, fault: ScriptedFault): void {
  const cluster = new ScriptedCluster(seed, options, fault);
  play(cluster);
  cluster.end();
}
