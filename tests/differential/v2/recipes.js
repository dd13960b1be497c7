/** Runs the commands of `docs/reference/v2.md` on an empty server, and compares their output with the printed one. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../harness/programs.js';
import { masked } from './compare.js';

const patienceMs = 300_000;

/** Locks and heartbeats last longer here, so that none ends early on a busy machine. */
const lasting = (command) => command.replace(/ttl=30?\b/, 'ttl=30000');
const plain = (output) => masked(output.replace(/,"ttl":-?\d+/g, ''));

/** Calls `judge` with the name, the printed and the real output of each command. */
export function tryRecipes(port, judge) {
  const page = readFileSync(join(root, 'docs', 'reference', 'v2.md'), 'utf8');
  for (const [, block] of page.matchAll(/^```\n(.*?)^```$/gms)) {
    for (const text of block.split(/^\$ /m).slice(1)) {
      const [command, ...printed] = text.trimEnd().split('\n');
      const local = lasting(command).replace('localhost:2379', `127.0.0.1:${port}`);
      const { stdout } = spawnSync('bash', ['-c', local], { encoding: 'utf8', timeout: patienceMs });
      judge(command, plain(printed.join('\n')), plain(stdout.trimEnd()));
    }
  }
}
