// @ts-check
/** The commands of `docs/how-to/kubernetes.md`, as they are printed. */
import { shellBlocksOf } from '../../harness/manual.js';

const sections = shellBlocksOf('kubernetes.md');

/** The blocks that `follow` has not run. */
export const notRun = new Set([...sections.values()].flat());

/**
 * Runs a block of commands on a machine, in a shell that is set up as the page says.
 *
 * @param {{ shell(script: string): Promise<string> }} machine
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
