// @ts-check
/** Projects of users, with both packages installed. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';

/** @import { Command } from '../../harness/programs.js' */
/** @import { Scope } from '../../harness/scope.js' */

/** Otherwise a test runner in a project would report to ours. */
export const env = { NODE_TEST_CONTEXT: undefined, NO_COLOR: '1' };

/** @type {Command} */
export const npmInstall = ['npm', 'install', '--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund'];

/**
 * Makes the packages, and returns the paths of their archives by name. They are not in `dist/`, because another suite may pack
 * meanwhile.
 *
 * @param {Scope} scope
 * @returns {Promise<Record<string, string>>}
 */
export async function pack(scope) {
  const folder = tempDir(scope);
  await outputOf([process.execPath, join(root, 'tools', 'pack.js'), folder]);
  return Object.fromEntries(['quorate', 'quorate-client'].map((name) => [name, join(folder, `${name}.tgz`)]));
}

/**
 * Returns a folder with the files of `project/` and a manifest that names the packages. Nothing is installed yet.
 *
 * @param {Scope} scope
 * @param {Record<string, string>} archives
 * @returns {string}
 */
export function newProject(scope, archives) {
  const folder = tempDir(scope);
  cpSync(join(import.meta.dirname, 'project'), folder, { recursive: true });
  const dependencies = Object.fromEntries(Object.entries(archives).map(([name, path]) => [name, `file:${path}`]));
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ name: 'user', private: true, dependencies }));
  return folder;
}
