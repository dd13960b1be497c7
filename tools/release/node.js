// @ts-check
/** The Node of a release: the build from nodejs.org, as the npm packages `node-linux-*` carry it. */
import { createHash } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { command, ReleaseError } from './commands.js';
import { debianPackages } from './debian-packages.js';
import { cached, sha256 } from './files.js';
import { hostTarget, nodeVersion } from './targets.js';

/** @import { Target } from './targets.js' */

/** An npm that runs this script passes on its own settings. */
export const npmOverrides = ['--ignore-scripts', '--no-audit', '--no-fund', '--no-global', '--no-dry-run'];

/**
 * Returns the folder that has `bin/node` and `LICENSE`.
 *
 * @param {Target} target
 */
export function nodeFolder({ cpu, nodeIntegrity }) {
  const name = `node-linux-${cpu}`;
  return cached(`${name}-${nodeVersion}-${sha256(nodeIntegrity).slice(0, 8)}`, (folder) => {
    command('npm', ['pack', `${name}@${nodeVersion}`, `--pack-destination=${folder}`, ...npmOverrides], {
      cwd: folder,
    });
    const file = join(folder, `${name}-${nodeVersion}.tgz`);
    const found = `sha512-${createHash('sha512').update(readFileSync(file)).digest('base64')}`;
    if (found !== nodeIntegrity)
      throw new ReleaseError(`${name}@${nodeVersion} has the checksum ${found} instead of ${nodeIntegrity}`);
    const wanted = ['package/bin/node', 'package/LICENSE'];
    command('tar', ['-xzf', file, '--no-same-owner', '--strip-components=1', ...wanted], { cwd: folder });
    rmSync(file);
  });
}

/**
 * Runs the release's Node on this machine.
 *
 * @param {readonly string[]} args
 * @param {string} [cwd]
 */
export function runNode(args, cwd = process.cwd()) {
  const target = hostTarget();
  // The machine may lack libatomic.
  const env = { LD_LIBRARY_PATH: debianPackages(target, { quick: true }).folderOfLibatomic };
  return command(join(nodeFolder(target), 'bin', 'node'), args, { cwd, env });
}
