// @ts-check
/** Replaces the compiled code next to the bundles, which is for the builder's Node, by code for the release's Node. */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { command, isInstalled } from './commands.js';
import { debianPackages } from './debian-packages.js';
import { nodeFolder, runNode } from './node.js';
import { hostTarget } from './targets.js';

/** @import { Target } from './targets.js' */

const script = fileURLToPath(new URL('compile.js', import.meta.url));
/** With random seeds, the same code would be stored as other bytes each time. */
const seeds = ['--random-seed=1'];

/**
 * @param {string} packageFolder The content of the npm package.
 * @param {Target} target
 */
export function writeCompiledCode(packageFolder, target) {
  const folder = join(packageFolder, 'dist', 'package', 'bundle');
  for (const name of readdirSync(folder)) if (name.endsWith('.code')) rmSync(join(folder, name));
  const args = [...seeds, script, folder];
  if (target === hostTarget()) runNode(args);
  else if (isInstalled(target.emulator)) {
    const { libraries } = debianPackages(target, { quick: true });
    command(target.emulator, ['-L', libraries, join(nodeFolder(target), 'bin', 'node'), ...args]);
  } else console.warn(`Warning: without qemu-user-static, ${target.arch} gets no compiled code and starts more slowly`);
}
