// @ts-check
/** The commands of the manual, as they are printed. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './programs.js';

/**
 * Returns the blocks of shell commands below each heading of a page in `docs/how-to`.
 *
 * @param {string} page
 * @returns {Map<string, string[]>}
 */
export function shellBlocksOf(page) {
  const sections = readFileSync(join(root, 'docs', 'how-to', page), 'utf8').split(/^##+ /m);
  return new Map(
    sections.map((section) => [
      section.slice(0, section.indexOf('\n')),
      [...section.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) => block),
    ]),
  );
}
