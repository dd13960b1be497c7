// @ts-check
/**
 * npm's `prepare` script: builds the project before npm packs it, or installs it from a git URL or a folder.
 *
 * npm also runs this script after `npm ci` and `npm install` in a clone. Those only install, because they must work with
 * `--omit=dev` and with sources that do not compile.
 */
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { node, root } from './run.js';

/** @returns {boolean} Whether npm is only changing the dependencies of this clone. */
function installsDependencies() {
  const { npm_command: command = '', npm_config_local_prefix: project } = process.env;
  const isGlobal = process.env.npm_config_global === 'true' || process.env.npm_config_location === 'global';
  const isInstall = ['ci', 'install', 'install-ci-test', 'install-test'].includes(command);
  return isInstall && !isGlobal && project !== undefined && realpathSync(project) === root;
}

// The output goes to stderr, because stdout belongs to `npm pack`.
if (!installsDependencies()) node(join(root, 'tools', 'build.js'), [], { stdio: ['ignore', 2, 2] });
