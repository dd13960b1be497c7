/**
 * `node tests/chaos/mixed/run.js [--seconds S] [--seed 1] [--go 2,1,0] [--rounds 1] [--verbose]`
 *
 * Runs clusters of three with the given numbers of Go members; the others are Quorate members. Clusters of a single
 * kind serve as a comparison and by default play every scene only once.
 */
import { parseArgs } from 'node:util';
import { buildSuite, end, play } from '../../harness/go-cluster.js';

const { values: options } = parseArgs({
  options: {
    seconds: { type: 'string' },
    seed: { type: 'string', default: '1' },
    go: { type: 'string', default: '2,1,0' },
    rounds: { type: 'string', default: '1' },
    verbose: { type: 'boolean', default: false },
  },
});

const [mixedSeconds, aloneSeconds] = [40, 8];

const work = buildSuite('mixed');
let passed = 0;
let failed = 0;
for (let round = 0; round < Number(options.rounds); round++) {
  for (const go of options.go.split(',')) {
    const seed = Number(options.seed) + round;
    const isMixed = go === '1' || go === '2';
    const seconds = options.seconds ?? (isMixed ? mixedSeconds : aloneSeconds);
    const flags = [`-go=${go}`, `-seed=${seed}`, `-seconds=${seconds}`];
    if (options.verbose) flags.push('-verbose');
    if (await play(work, 'mixed', `${go}-${seed}`, flags)) passed++;
    else failed++;
  }
}
end(work, 'mixed', passed, failed);
