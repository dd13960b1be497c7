// @ts-check
/**
 * The folder that the archive unpacks into. The Debian package and the image have the same one.
 *
 *     quorate                       the executable
 *     quoratectl, etcd, ...         links to it
 *     lib/                          the built part of the npm package, its dependencies and libatomic
 *     LICENSE, NOTICE, README.md
 *     docs/, deploy/, examples/
 */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.js';
import { writeCompiledCode } from './compiled-code.js';
import { bundledComponents, debianComponent, nodeComponent, noticeOf, npmComponent } from './components.js';
import { writeDependencies } from './dependencies.js';
import { buildExecutable } from './executable.js';
import { copy, normalizeModes, writeFile, writeLink } from './files.js';
import { etcdNames, hostTarget, programNames } from './targets.js';

/** @import { Component } from './components.js' */
/** @import { DebianPackages } from './debian-packages.js' */
/** @import { Target } from './targets.js' */

/**
 * @typedef {object} Installation
 * @property {string} folder
 * @property {Target} target
 * @property {DebianPackages} debian
 * @property {Component[]} components
 * @property {Component[]} imageComponents
 */

const linkNames = [...programNames, ...etcdNames].filter((name) => name !== 'quorate');
/** What the programs need of the folder. */
export const runtimeNames = ['quorate', ...linkNames, 'lib'];
export const documentNames = ['README.md', 'docs', 'deploy', 'examples'];

/**
 * @param {string} folder
 * @param {{ target: Target, debian: DebianPackages, staged: string }} parts
 * @returns {Promise<Installation>}
 */
export async function writeInstallation(folder, { target, debian, staged }) {
  const source = join(staged, 'quorate', 'package');
  const lib = join(folder, 'lib');
  copy(await buildExecutable(target), join(folder, 'quorate'));
  for (const name of linkNames) writeLink(join(folder, name), 'quorate');
  for (const name of ['LICENSE', ...documentNames]) copy(join(source, name), join(folder, name));
  for (const name of ['package.json', 'bin', 'dist']) copy(join(source, name), join(lib, name));
  copy(join(debian.folderOfLibatomic, 'libatomic.so.1'), join(lib, 'libatomic.so.1'));
  if (target !== hostTarget()) writeCompiledCode(lib, target);

  const { dependencies, optionalDependencies } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  const installed = writeDependencies(Object.keys({ ...dependencies, ...optionalDependencies }), target, lib);
  const built = join(lib, 'dist', 'package');
  const fromNpm = [
    ...bundledComponents(join(built, 'NOTICE')),
    // The package of Koffi's binary has no licence text.
    npmComponent('node_modules/koffi', join(root, 'node_modules', 'koffi')),
    ...[...installed].map((entry) => npmComponent(...entry)),
  ];
  // Only programs that import the package need these.
  for (const name of ['cjs', 'types', 'NOTICE']) rmSync(join(built, name), { recursive: true });

  const ours = [nodeComponent(target), ...new Map(fromNpm.map((component) => [component.purl, component])).values()];
  const fromDebian = debian.packages.map((one) => debianComponent(one, debian));
  const components = [...ours, ...fromDebian.filter(({ name }) => name === 'libatomic1')];
  // The licence of libatomic refers to this text.
  const gpl = join(debian.unpacked, 'usr/share/common-licenses/GPL-3');
  writeFile(join(folder, 'NOTICE'), `${noticeOf(components)}\n${readFileSync(gpl, 'utf8')}`);
  normalizeModes(folder);
  return { folder, target, debian, components, imageComponents: [...ours, ...fromDebian] };
}
