// @ts-check
/** The software of others in a release. The licence notices and the SBOM are both written from these descriptions. */
import { existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root } from '../run.js';
import { locked } from './dependencies.js';
import { filesIn } from './files.js';
import { nodeFolder, runNode } from './node.js';
import { nodeVersion } from './targets.js';

/** @import { DebianPackage, DebianPackages } from './debian-packages.js' */
/** @import { Target } from './targets.js' */

/**
 * @typedef {object} Component
 * @property {string} name
 * @property {string} version
 * @property {string} purl
 * @property {string | undefined} [license] An SPDX expression.
 * @property {{ alg: string, content: string }[]} hashes Of the package that it came in.
 * @property {string[]} notices
 * @property {{ name: string, version: string }[]} [parts]
 */

/** @param {string | undefined} integrity */
function hashesOf(integrity) {
  if (!integrity?.startsWith('sha512-')) return [];
  return [{ alg: 'SHA-512', content: Buffer.from(integrity.slice('sha512-'.length), 'base64').toString('hex') }];
}

/**
 * @param {Target} target
 * @returns {Component}
 */
export function nodeComponent(target) {
  /** @type {Record<string, string>} */
  const {
    node: _node,
    modules: _abi,
    napi: _napi,
    ...inside
  } = JSON.parse(runNode(['-p', 'JSON.stringify(process.versions)']));
  return {
    name: 'node',
    version: nodeVersion,
    purl: `pkg:generic/node@${nodeVersion}?arch=${target.arch}`,
    license: 'MIT',
    hashes: hashesOf(target.nodeIntegrity),
    notices: [readFileSync(join(nodeFolder(target), 'LICENSE'), 'utf8')],
    parts: Object.entries(inside).flatMap(([name, version]) => (version === '' ? [] : [{ name, version }])),
  };
}

/**
 * @param {string} place Its key in the lock file.
 * @param {string} folder
 * @returns {Component}
 */
export function npmComponent(place, folder) {
  const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  // Some packages contain other projects, with notices of their own.
  const isNotice = (/** @type {string} */ path) =>
    /^(licen[cs]e|copying|copyright|notice)(\.md|\.txt|-[\w.]+)?$/i.test(basename(path)) &&
    !path.includes('node_modules/');
  const texts = filesIn(folder).flatMap((path) => (isNotice(path) ? [readFileSync(join(folder, path), 'utf8')] : []));
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return { name, version, purl, license, hashes: hashesOf(locked[place]?.integrity), notices: [...new Set(texts)] };
}

/**
 * The packages whose code is a part of our bundles or of the dashboard.
 *
 * @param {string} notice The file that `tools/pack/notices.js` wrote.
 */
export function bundledComponents(notice) {
  const places = [...readFileSync(notice, 'utf8').matchAll(/^(\S+) \d\S*, /gm)].map(
    ([, name]) => `node_modules/${name}`,
  );
  return places.filter((place) => place in locked).map((place) => npmComponent(place, join(root, place)));
}

/**
 * @param {DebianPackage} one
 * @param {DebianPackages} all
 * @returns {Component}
 */
export function debianComponent({ name, version, arch, source, sha256 }, { distribution, unpacked }) {
  const [vendor] = distribution.split('-');
  const [purlName, purlVersion] = [name, version].map(encodeURIComponent);
  const copyright = join(unpacked, 'usr/share/doc', name, 'copyright');
  return {
    name,
    version,
    purl: `pkg:deb/${vendor}/${purlName}@${purlVersion}?arch=${arch}&distro=${distribution}`,
    hashes: [{ alg: 'SHA-256', content: sha256 }],
    notices: [
      `Its source code is the source package ${source} of ${distribution}.`,
      ...(existsSync(copyright) ? [readFileSync(copyright, 'utf8')] : []),
    ],
  };
}

/** @param {readonly Component[]} components */
export function noticeOf(components) {
  const sections = components.map(({ name, version, license, notices }) => {
    const title = `${name} ${version}${license === undefined ? '' : `, ${license}`}`;
    return [`${'='.repeat(80)}\n${title}`, ...notices.map((text) => text.trim())].join('\n\n');
  });
  return `Quorate is under the Apache License 2.0. It comes with the following software of others.\n\n${sections.join('\n\n')}\n`;
}
