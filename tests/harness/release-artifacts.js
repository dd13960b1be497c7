// @ts-check
/** The release that the tests use, and the systems that they install it on. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { cached } from '../../tools/release/files.js';
import { rpmName } from '../../tools/release/rpm.js';
import { cacheFolder, hostTarget, version } from '../../tools/release/targets.js';
import { root } from './programs.js';
import { tempDir } from './scope.js';

/** @import { Scope } from './scope.js' */

/** `RELEASE=dist/release` tests a release that exists, instead of building one. */
export const releaseFolder = resolve(process.env.RELEASE ?? join(cacheFolder, 'tested'));
const unpackedFolder = join(cacheFolder, 'unpacked');
const { arch } = hostTarget();

/** @type {(ending: string, forArch?: string) => string} */
export const artifact = (ending, forArch = arch) =>
  join(releaseFolder, `quorate-${version}-linux-${forArch}.${ending}`);
export const debFile = join(releaseFolder, `quorate_${version}_${arch}.deb`);
export const rpmFile = join(releaseFolder, rpmName(version, hostTarget()));

/** The folder of the unpacked archive. */
export const archiveFolder = join(unpackedFolder, `quorate-${version}-linux-${arch}`);

/** @type {(program: string, args: string[], cwd?: string) => void} */
const execute = (program, args, cwd = root) =>
  void execFileSync(program, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] });

/** @param {string} output */
export function buildRelease(output) {
  execute(process.execPath, ['tools/release.js', '--quick', `--arch=${arch}`, `--output=${output}`]);
}

/** Builds the release, and unpacks its archive and its image. This may need the network. */
export function prepareRelease() {
  if (process.env.RELEASE === undefined) buildRelease(releaseFolder);
  rmSync(unpackedFolder, { recursive: true, force: true });
  mkdirSync(unpackedFolder, { recursive: true });
  execute('tar', ['-xzf', artifact('tar.gz')], unpackedFolder);
  unpackImage(artifact('oci.tar'), unpackedFolder);
}

/**
 * Unpacks an image into `folder/image/rootfs`. umoci checks every digest.
 *
 * @param {string} file
 * @param {string} folder
 */
export function unpackImage(file, folder) {
  mkdirSync(join(folder, 'layout'));
  execute('tar', ['-xf', file, '-C', 'layout'], folder);
  execute(
    'umoci',
    ['unpack', ...(process.getuid?.() === 0 ? [] : ['--rootless']), `--image=layout:${version}`, 'image'],
    folder,
  );
}

/** @returns {{ Entrypoint: string[], Cmd?: string[], Env: string[], WorkingDir: string, User?: string, Volumes: object, Healthcheck: { Test: string[] } }} */
export function imageConfig() {
  const read = (/** @type {string} */ path) => JSON.parse(readFileSync(join(unpackedFolder, 'layout', path), 'utf8'));
  return read(read('manifest.json')[0].Config).config;
}

/** The variables of the image. */
export const imageEnv = () => Object.fromEntries(imageConfig().Env.map((entry) => entry.split('=')));

export const imageRoot = join(unpackedFolder, 'image', 'rootfs');

/**
 * Gives a container its own folders. The files are hard links, since no program changes them.
 *
 * @param {string} path
 */
export function copyImageRoot(path) {
  try {
    execFileSync('cp', ['--archive', '--link', '--no-target-directory', imageRoot, path], { stdio: 'ignore' });
  } catch {
    // The path is on another file system.
    execute('cp', ['--archive', '--no-target-directory', imageRoot, path]);
  }
  return path;
}

/** The smallest Debian. It has no Node, and no libatomic. It is installed once, in `tmp/`. */
export const debianRoot = () =>
  cached('bookworm', (folder) => execute('debootstrap', ['--variant=minbase', 'bookworm', folder]));

/** Debian's own packages of etcd. */
export function debianEtcdPackages() {
  const folder = cached('debian-etcd', (empty) =>
    execute('apt-get', ['-qq', 'download', 'etcd-server', 'etcd-client'], empty),
  );
  return readdirSync(folder).map((name) => join(folder, name));
}

/** @param {Scope} scope */
export function freshDebian(scope) {
  const path = join(tempDir(scope), 'root');
  execute('cp', ['--archive', debianRoot(), path]);
  return path;
}
