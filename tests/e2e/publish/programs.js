// @ts-check
/** The engine, the registries and their clients. Each is fetched once into `tmp/`. */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { command } from '../../../tools/release/commands.js';
import { cached } from '../../../tools/release/files.js';
import { condaFolder } from '../../harness/programs.js';
import { installed } from '../packages/tools.js';

/** Returns folders for the PATH. Debian's packages are only unpacked, because installing them would start services. */
export function dockerFolders() {
  const folder = cached('docker', (cwd) => {
    command('apt-get', ['-qq', 'download', 'docker.io', 'containerd', 'runc', 'tini', 'docker-registry'], { cwd });
    for (const name of readdirSync(cwd)) {
      command('dpkg-deb', ['--extract', name, '.'], { cwd });
      rmSync(join(cwd, name));
    }
  });
  return [join(folder, 'usr/bin'), join(folder, 'usr/sbin'), condaFolder('docker-compose=2.40.1')];
}

export const verdaccioScript = () => installed('verdaccio', '6.10.4', 'bin/verdaccio');
