/**
 * `node tests/differential/raft/twin.js [STREAMS [STEPS [FIRST]]]`: runs the same seeded streams through Go's go.etcd.io/raft/v3
 * and through Quorate's library.
 *
 * Every ready, every error and every status goes into a hash. A stream whose hashes differ is run again and shown at
 * the first line that differs. Its seed is added to `failed-seeds` next to this file. `--seed SEED [STEPS]` runs a
 * single stream.
 */
import { execFileSync, spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { goProgram } from '../../harness/programs.js';
import { World } from './world.js';

const here = dirname(fileURLToPath(import.meta.url));
const single = process.argv[2] === '--seed';
const numbers = process.argv.slice(single ? 3 : 2).map(Number);
const [streams, steps, first] = single
  ? [1, numbers[1] ?? 500, numbers[0]]
  : [numbers[0] ?? 5_000, numbers[1] ?? 500, numbers[2] ?? 1];

const binary = goProgram('raft');

const go = spawn(binary, [String(first), String(first + streams - 1), String(steps)], {
  stdio: ['ignore', 'pipe', 'inherit'],
});
const differing = [];
let compared = 0;
let panics = 0;
const begin = Date.now();
for await (const line of createInterface({ input: go.stdout })) {
  const [seed, hash, panicked] = line.split(' ');
  const world = new World(Number(seed));
  world.run(steps);
  compared++;
  if (panicked === 'true') panics++;
  if (world.hash.toString(16).padStart(8, '0') !== hash) differing.push(Number(seed));
  if (differing.length >= 3) break;
}
go.kill();

for (const seed of differing) {
  appendFileSync(join(here, 'failed-seeds'), `${seed} ${steps}\n`);
  show(seed);
}
if (differing.length === 0 && compared === streams)
  console.log(
    `${streams} streams of ${steps} steps are equal (${panics} ended in a panic on both sides), ${Math.round((Date.now() - begin) / 1000)} s`,
  );
else {
  console.log(`WRONG: ${differing.length} of ${compared} streams differ, and there should be ${streams}`);
  process.exitCode = 1;
}

function show(seed) {
  const theirs = execFileSync(binary, [String(seed), String(seed), String(steps), 'show'], { maxBuffer: 1 << 28 })
    .toString()
    .split('\n');
  const ours = [];
  const world = new World(seed, (text) => ours.push(...text.split('\n')));
  world.run(steps);
  const at = ours.findIndex((line, i) => line !== theirs[i]);
  console.log(`seed ${seed} differs at line ${at}: node tests/differential/raft/twin.js --seed ${seed} ${steps}`);
  console.log(
    theirs
      .slice(Math.max(0, at - 12), at)
      .map((line) => `    ${line}`)
      .join('\n'),
  );
  console.log(`go  ${theirs[at]}\nts  ${ours[at]}`);
  if (world.why !== undefined) console.log(world.why);
}
