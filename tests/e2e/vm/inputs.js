// @ts-check
/** What the tests put into the virtual machine besides this release. */

import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { cached } from '../../../tools/release/files.js';
import { go, goProgram, releaseFolder } from '../../harness/programs.js';
import { artifact } from '../../harness/release-artifacts.js';
import { lastRelease } from '../../harness/releases.js';
import { tempDir } from '../../harness/scope.js';
import { execute } from '../../harness/vm/image.js';

/** @import { Scope } from '../../harness/scope.js' */

export function lastReleasedPackage() {
  const folder = cached(`release-${lastRelease.commit}`, (output) => {
    const tool = join(releaseFolder(lastRelease.commit), 'tools', 'release.js');
    execute(process.execPath, tool, '--quick', '--arch=amd64', `--output=${output}`);
  });
  return join(folder, `quorate_${lastRelease.version}_amd64.deb`);
}

/** The unit in etcd's repository. */
export function upstreamUnit() {
  const folder = cached('etcd-unit', (empty) => {
    const { Dir } = JSON.parse(go('mod', 'download', '-json', 'go.etcd.io/etcd/v3'));
    copyFileSync(join(Dir, 'contrib', 'systemd', 'etcd.service'), join(empty, 'etcd.service'));
  });
  return join(folder, 'etcd.service');
}

/**
 * Returns a folder with the unpacked archive.
 *
 * @param {Scope} scope
 */
export function unpackedArchive(scope) {
  const folder = tempDir(scope);
  execute('tar', '-xzf', artifact('tar.gz'), '--strip-components=1', '-C', folder);
  return folder;
}

/**
 * Returns an image with the tag `test` that has one Go program.
 *
 * @param {Scope} scope
 * @param {string} program
 */
export function imageOf(scope, program) {
  const layout = join(tempDir(scope), 'image');
  const image = `--image=${layout}:test`;
  const path = `/usr/local/bin/${basename(goProgram(program))}`;
  execute('umoci', 'init', `--layout=${layout}`);
  execute('umoci', 'new', image);
  execute('umoci', 'unpack', image, `${layout}.bundle`);
  execute('install', '-D', goProgram(program), `${layout}.bundle/rootfs${path}`);
  execute('umoci', 'repack', image, `${layout}.bundle`);
  execute('umoci', 'config', image, `--config.entrypoint=${path}`, '--config.env=PATH=/usr/local/bin');
  execute('tar', '-cf', `${layout}.tar`, '-C', layout, '.');
  return `${layout}.tar`;
}
