// @ts-check
/**
 * The libraries and certificate authorities of the image, from the packages that this machine's apt offers. apt runs
 * with lists of its own, so it needs no root and changes nothing on the machine.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { command } from './commands.js';
import { cached, copy, sha256Of, writeFile, writeLink } from './files.js';
import { cacheFolder } from './targets.js';

/** @import { Target } from './targets.js' */

/**
 * @typedef {object} DebianPackage
 * @property {string} name
 * @property {string} version
 * @property {string} arch
 * @property {string} source The name of its source package.
 * @property {string} control
 * @property {string} sha256
 *
 * @typedef {object} DebianPackages
 * @property {DebianPackage[]} packages
 * @property {string} distribution Such as `debian-12`.
 * @property {string} unpacked All files of the packages.
 * @property {string} libraries A root file system with only the shared libraries.
 * @property {string} folderOfLibatomic It has nothing else.
 */

const libraryPackages = ['libc6', 'libstdc++6', 'libgcc-s1', 'libatomic1'];

/** In containers, apt has hooks that empty the machine's own cache. */
const aptSettings = (/** @type {string} */ state, /** @type {string} */ arch) => `
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
#clear APT::Architectures;
APT::Architecture "${arch}";
APT::Architectures { "${arch}"; };
Acquire::Languages "none";
Dir::State::Lists "${state}/lists";
Dir::State::Status "/dev/null";
Dir::Cache "${state}";
`;

/**
 * @param {Target} target
 * @param {{ quick: boolean }} options Unless it is quick, the newest packages are fetched, with their security fixes.
 * @returns {DebianPackages}
 */
export function debianPackages(target, { quick }) {
  const name = `debian-${target.arch}`;
  if (!quick) rmSync(join(cacheFolder, name), { recursive: true, force: true });
  const folder = cached(name, (unfinished) => {
    download(target, unfinished);
    unpack(target, unfinished);
  });
  const unpacked = join(folder, 'unpacked');
  const system = readFileSync(join(unpacked, 'usr/lib/os-release'), 'utf8');
  return {
    packages: debsIn(folder).map(describe),
    distribution: ['ID', 'VERSION_ID']
      .flatMap((key) => new RegExp(`^${key}="?([^"\n]*)`, 'm').exec(system)?.[1] ?? [])
      .join('-'),
    unpacked,
    libraries: join(folder, 'libraries'),
    folderOfLibatomic: join(folder, 'libatomic'),
  };
}

/**
 * @param {Target} target
 * @param {string} folder
 */
function download({ arch }, folder) {
  const state = join(cacheFolder, `apt-${arch}`);
  mkdirSync(join(state, 'lists', 'partial'), { recursive: true });
  writeFile(join(state, 'apt.conf'), aptSettings(state, arch));
  const apt = (/** @type {string[]} */ ...args) =>
    command('apt-get', ['-qq', '-c', join(state, 'apt.conf'), ...args], { cwd: folder });
  apt('update');
  apt('download', ...libraryPackages, 'ca-certificates', 'base-files');
  // This one has the licence of the compiler's libraries.
  const controls = debsIn(folder).map((file) => describe(file).control);
  apt('download', ...new Set(controls.join().match(/\bgcc-\d+-base\b/g)));
}

/**
 * @param {Target} target
 * @param {string} folder
 */
function unpack({ triplet }, folder) {
  const unpacked = join(folder, 'unpacked');
  const libraries = join(folder, 'libraries');
  for (const file of debsIn(folder)) command('dpkg-deb', ['--extract', file, unpacked]);
  // Older releases have some libraries in /lib, and newer ones have all in /usr/lib.
  for (const place of ['lib', 'lib64', `lib/${triplet}`]) {
    for (const from of [join(unpacked, place), join(unpacked, 'usr', place)].filter(existsSync)) {
      for (const name of readdirSync(from).filter((entry) => /\.so(\.\d+)*$/.test(entry))) {
        const to = join(libraries, 'usr', place, name);
        // The loader's link may be absolute, and then leads out of the folder.
        if (place === `lib/${triplet}`) copy(join(from, name), to);
        else if (!existsSync(to)) writeLink(to, `../lib/${triplet}/${name}`);
      }
    }
  }
  for (const place of readdirSync(join(libraries, 'usr'))) writeLink(join(libraries, place), `usr/${place}`);
  const libatomic = readFileSync(join(libraries, 'lib', triplet, 'libatomic.so.1'));
  writeFile(join(folder, 'libatomic', 'libatomic.so.1'), libatomic);
}

/** @param {string} folder */
function debsIn(folder) {
  const names = readdirSync(folder).filter((name) => name.endsWith('.deb'));
  return names.sort().map((name) => join(folder, name));
}

/**
 * @param {string} file
 * @returns {DebianPackage}
 */
function describe(file) {
  const control = command('dpkg-deb', ['--field', file]);
  const field = (/** @type {string} */ key) => new RegExp(`^${key}: (\\S+)`, 'm').exec(control)?.[1] ?? '';
  const name = field('Package');
  const source = field('Source') || name;
  return { name, version: field('Version'), arch: field('Architecture'), source, control, sha256: sha256Of(file) };
}
