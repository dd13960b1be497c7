// @ts-check
/** The commands of `docs/how-to/kubernetes.md`, as they are printed. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../harness/programs.js';

/** @import { Machine } from './machine.js' */

/** @type {Map<string, string[]>} The blocks of shell commands below each heading. */
const sections = new Map();
for (const section of readFileSync(join(root, 'docs', 'how-to', 'kubernetes.md'), 'utf8').split(/^##+ /m)) {
  const blocks = [...section.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) => block);
  sections.set(section.slice(0, section.indexOf('\n')), blocks);
}

/** The blocks that `follow` has not run. */
export const notRun = new Set([...sections.values()].flat());

/**
 * Runs a block of commands on a machine, in a shell that is set up as the page says.
 *
 * @param {Machine} machine
 * @param {string} heading
 * @param {number} [index] Which of the section's blocks.
 */
export function follow(machine, heading, index = 0) {
  const blocks = [sections.get('Prepare each node')?.[0], sections.get(heading)?.[index]].map((block) => {
    if (block === undefined) throw new Error(`the page has no block ${index} below "${heading}"`);
    notRun.delete(block);
    return block;
  });
  return machine.shell(blocks.join('\n'));
}
