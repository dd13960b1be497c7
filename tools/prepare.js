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

const { env } = process;
const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global';

/** @returns {boolean} Whether npm is only installing the dependencies of this clone. */
function installsDependencies() {
  const { npm_command: command = '', npm_config_local_prefix: project } = env;
  const isInstall = ['ci', 'install', 'install-ci-test', 'install-test'].includes(command);
  return isInstall && !isGlobal && project !== undefined && realpathSync(project) === root;
}

/**
 * For a git URL, npm first runs `npm install` in a temporary clone, with `_PACOTE_NO_PREPARE_` set. That command
 * inherits `--global`, so it replaces the package's folder with a link to the clone, which npm then deletes.
 *
 * @returns {boolean}
 */
function linksTemporaryClone() {
  return isGlobal && env._PACOTE_NO_PREPARE_ !== undefined && env.npm_config_install_links !== 'true';
}

if (linksTemporaryClone()) {
  console.error('npm cannot install Quorate globally from a git URL: it would link a temporary clone and delete it.');
  console.error('Add --install-links. Or run "npm run pack" in a clone and install dist/quorate.tgz.');
  process.exit(1);
}
// The output goes to stderr, because stdout belongs to `npm pack`.
if (!installsDependencies()) node(join(root, 'tools', 'build.js'), [], { stdio: ['ignore', 2, 2] });
