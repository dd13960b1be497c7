// @ts-check
/** The release to publish: its files, checked to be complete, intact and built for this repository. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { chartName, imageName, npmRepository } from '../release/addresses.js';
import { command, ReleaseError } from '../release/commands.js';
import { sha256Of } from '../release/files.js';
import { npmNames } from '../release/npm-packages.js';
import { rpmName } from '../release/rpm.js';
import { targets, version } from '../release/targets.js';
import { installCommands } from './instructions.js';

/**
 * @typedef {object} Release
 * @property {string} folder
 * @property {Map<string, string>} digests For each file name, `sha256:` and its checksum.
 * @property {string} image
 * @property {string} chart
 *
 * @typedef {{ description: string, run: () => unknown }} Step A write to one destination.
 */

export const gitTag = `v${version}`;
export const chartFile = `quorate-chart-${version}.tgz`;

/** None has a default, so that nothing is published by accident. */
const variables = [
  ...['GITHUB_REF_NAME', 'GITHUB_REPOSITORY', 'GITHUB_SERVER_URL', 'GITHUB_API_URL', 'GITHUB_TOKEN'],
  ...['OCI_REGISTRY', 'NPM_REGISTRY'],
];

const fileNames = [
  chartFile,
  ...npmNames.map((name) => `${name}-${version}.tgz`),
  ...targets.map((target) => rpmName(version, target)),
  ...targets.flatMap(({ arch }) => [
    `quorate_${version}_${arch}.deb`,
    ...['tar.gz', 'cdx.json', 'oci.tar', 'oci.cdx.json'].map((ending) => `quorate-${version}-linux-${arch}.${ending}`),
  ]),
];

/**
 * @param {string} folder
 * @returns {Release}
 */
export function readRelease(folder) {
  const unset = variables.filter((name) => !process.env[name]);
  if (unset.length > 0 || imageName === undefined || chartName === undefined)
    throw new ReleaseError(`set ${unset.join(', ')}; see docs/internals/publishing.md`);
  if (process.env.GITHUB_REF_NAME !== gitTag)
    throw new ReleaseError(`the tag is ${process.env.GITHUB_REF_NAME}, but package.json asks for ${gitTag}`);
  const digests = verifiedDigests(folder);
  checkAddresses(folder);
  return { folder, digests, image: imageName, chart: chartName };
}

/** @param {string} what */
export const conflict = (what) =>
  new ReleaseError(`${what} already exists with other content. Publish the original build, or release a new version`);

/** @param {string} folder */
function verifiedDigests(folder) {
  const missing = [...fileNames, 'SHA256SUMS'].filter((name) => !existsSync(join(folder, name)));
  if (missing.length > 0) throw new ReleaseError(`${folder} lacks ${missing.join(', ')}`);
  const lines = readFileSync(join(folder, 'SHA256SUMS'), 'utf8').split('\n');
  const digests = new Map([['SHA256SUMS', `sha256:${sha256Of(join(folder, 'SHA256SUMS'))}`]]);
  for (const name of fileNames) {
    const checksum = sha256Of(join(folder, name));
    if (!lines.includes(`${checksum}  ${name}`)) throw new ReleaseError(`${name} does not match SHA256SUMS`);
    digests.set(name, `sha256:${checksum}`);
  }
  return digests;
}

/** @param {string} folder */
function checkAddresses(folder) {
  /** @type {(archive: string, path: string) => string} */
  const read = (archive, path) => command('tar', ['-xzOf', join(folder, archive), path]);
  const { repository } = JSON.parse(read(`quorate-${version}.tgz`, 'package/package.json'));
  if (repository?.url !== npmRepository?.url || !read(chartFile, 'quorate/values.yaml').includes(` ${imageName}\n`))
    throw new ReleaseError(`${folder} was not built with this GITHUB_SERVER_URL, GITHUB_REPOSITORY and OCI_REGISTRY`);
  // Otherwise the manual would send users to the names that were set during the build, which nobody has checked.
  const shown = read(`quorate-${version}.tgz`, 'package/README.md').match(/^npm install .*@\d.*/gm) ?? [];
  if (!shown.every((line) => Object.values(installCommands).includes(line)))
    throw new ReleaseError(`${folder} was not built with this NPM_PACKAGE and NPM_CLIENT_PACKAGE`);
}
