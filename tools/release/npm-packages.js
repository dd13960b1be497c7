// @ts-check
/** The two packages for npm. The content of `quorate` is also the heart of the archive. */
import { join } from 'node:path';
import { node, root } from '../run.js';
import { writeCompiledCode } from './compiled-code.js';
import { copy, normalizeModes, writeTarball } from './files.js';
import { hostTarget, version } from './targets.js';

export const npmNames = ['quorate', 'quorate-client'];

/**
 * Builds the project. Returns the folder in which the content of each package is `NAME/package`, as in its tarball.
 *
 * @param {string} folder
 */
export function stageNpmPackages(folder) {
  node(join(root, 'tools', 'pack.js'), [folder], { stdio: ['ignore', 'ignore', 'inherit'] });
  for (const name of npmNames) copy(join(folder, 'packages', name), join(folder, name, 'package'));
  writeCompiledCode(join(folder, 'quorate', 'package'), hostTarget());
  normalizeModes(folder);
  return folder;
}

/**
 * @param {string} staged
 * @param {string} output
 */
export function writeNpmPackages(staged, output) {
  for (const name of npmNames) writeTarball(join(output, `${name}-${version}.tgz`), join(staged, name, 'package'));
}
