/** A regression scenario: a script that reproduces the circumstances of a past bug, and that bug as a plant. */
import { firstDetectingSeed } from '../faults/detection.js';
import { ScriptedCluster, type ScriptedClusterOptions, type ScriptedFault } from './scripted-cluster.js';

export interface Scenario {
  /** The guarantee that the bug broke. */
  readonly name: string;
  readonly cluster?: ScriptedClusterOptions;
  play(cluster: ScriptedCluster): Promise<void>;
  /** The planted bug, with which the scenario must fail. */
  readonly fault: ScriptedFault;
  /** The violation that is reported when the bug is planted. */
  readonly violation: RegExp;
}

export interface EtcdIssue extends Scenario {
  /** Number of the issue in github.com/etcd-io/etcd. */
  readonly issue: number;
}

/** The script decides what happens. The seed only varies delays. */
const seeds = [1, 2];

/** Throws if a rule is broken. */
export async function runScenario(scenario: Scenario): Promise<void> {
  for (const seed of seeds) await run(scenario, seed, 'none');
}

/** Whether the expected violation is reported with the bug planted. Throws if a run fails in any other way. */
export async function detectsPlant(scenario: Scenario): Promise<boolean> {
  return (
    (await firstDetectingSeed([scenario.violation], seeds, (seed) => run(scenario, seed, scenario.fault))) !== undefined
  );
}

async function run({ cluster: options = {}, play }: Scenario, seed: number, fault: ScriptedFault): Promise<void> {
  const cluster = await ScriptedCluster.start(seed, options, fault);
  await play(cluster);
  await cluster.end();
}
