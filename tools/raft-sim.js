/**
 * `node tools/raft-sim.js [STEPS [FIRST_SEED [STEPS_PER_SEED]]]`: runs simulated raft clusters under every kind of
 * failure and checks the rules after each step.
 *
 * 20000000 steps take a night. A broken rule ends the run and prints its seed. `node tools/raft-sim.js 5000 SEED 5000`
 * reproduces it.
 */
import { runRaft } from '../dist/sim/raft/raft-cluster.js';

const steps = Number(process.argv[2] ?? 500_000);
const first = Number(process.argv[3] ?? 1);
const each = Number(process.argv[4] ?? 5000);
const totals = {};
const begin = Date.now();
let seed = first;
for (let done = 0; done < steps; done += each, seed++) {
  try {
    const counts = runRaft(seed, each);
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
  } catch (error) {
    console.error(error);
    console.error(`to reproduce: node tools/raft-sim.js ${each} ${seed} ${each}`);
    process.exit(1);
  }
}
console.log(
  `${seed - first} clusters, ${steps} steps, ${((Date.now() - begin) / 1000).toFixed(1)} s, no rule broken`,
  totals,
);
