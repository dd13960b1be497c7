// @ts-check
/** Publishes the image with skopeo, and the chart with Helm. Both use the credentials of `docker login`. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { repositoryUrl } from '../release/addresses.js';
import { command, lookUp, ReleaseError } from '../release/commands.js';
import { sha256, writeFile } from '../release/files.js';
import { project, targets, version } from '../release/targets.js';
import { root } from '../run.js';
import { chartFile, conflict } from './release.js';
import { takesAlias } from './versions.js';

/** @import { Release, Step } from './release.js' */

const indexType = 'application/vnd.oci.image.index.v1+json';
const versionKey = 'org.opencontainers.image.version';

/**
 * @param {Release} release
 * @param {string} layout An empty folder.
 * @returns {{ upload: Step[], aliases: Step[] }}
 */
export function planImage({ folder, image }, layout) {
  const index = mergeImages(folder, layout);
  const published = manifestOf(`${image}:${version}`);
  if (published !== undefined && published !== index) throw conflict(`the image ${image}:${version}`);
  const flags = ['--all', '--preserve-digests', '--retry-times=3', '--quiet'];
  const push = (/** @type {string} */ tag) => ({
    description: `push ${image}:${tag}`,
    run: () => command('skopeo', ['copy', ...flags, `oci:${layout}`, `docker://${image}:${tag}`]),
  });
  // etcd-operator accepts only tags that are versions of etcd.
  const aliases = ['latest', `v${etcdVersion()}`].filter((tag) => shouldMove(`${image}:${tag}`, index));
  return { upload: published === undefined ? [push(version)] : [], aliases: aliases.map(push) };
}

/**
 * @param {Release} release
 * @returns {Step[]}
 */
export function planChart({ folder, chart, digests }) {
  const published = manifestOf(`${chart}:${version}`);
  if (published === undefined) {
    const run = () => command('helm', ['push', join(folder, chartFile), `oci://${posix.dirname(chart)}`]);
    return [{ description: `push ${chart}:${version}`, run }];
  }
  // Helm writes a time into the manifest, so only the archive can be compared.
  if (JSON.parse(published).layers?.[0]?.digest === digests.get(chartFile)) return [];
  throw conflict(`the chart ${chart}:${version}`);
}

/**
 * Unpacks the images of all architectures into one OCI layout, and returns the text of the index that lists them.
 *
 * @type {(folder: string, layout: string) => string}
 */
function mergeImages(folder, layout) {
  const manifests = targets.map(({ arch }) => {
    command('tar', ['-xf', join(folder, `quorate-${version}-linux-${arch}.oci.tar`), '-C', layout]);
    const [{ mediaType, digest, size, platform }] = JSON.parse(
      readFileSync(join(layout, 'index.json'), 'utf8'),
    ).manifests;
    return { mediaType, digest, size, platform };
  });
  const annotations = {
    [versionKey]: version,
    'org.opencontainers.image.source': repositoryUrl,
    'org.opencontainers.image.description': project.description,
  };
  const index = JSON.stringify({ schemaVersion: 2, mediaType: indexType, manifests, annotations });
  const descriptor = { mediaType: indexType, digest: `sha256:${sha256(index)}`, size: Buffer.byteLength(index) };
  writeFile(join(layout, 'blobs', 'sha256', sha256(index)), index);
  writeFile(join(layout, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests: [descriptor] }));
  return index;
}

/** @type {(alias: string, index: string) => boolean} */
function shouldMove(alias, index) {
  const published = manifestOf(alias);
  if (published === undefined) return takesAlias(version, undefined);
  const current = JSON.parse(published).annotations?.[versionKey];
  if (current === undefined) throw new ReleaseError(`${alias} is not a release of Quorate; delete that tag first`);
  return published !== index && takesAlias(version, current);
}

/** @param {string} reference */
function manifestOf(reference) {
  return lookUp('skopeo', ['inspect', '--raw', `docker://${reference}`], /\b(manifest|name) unknown\b/);
}

/** Reads the source, because the job that holds the credentials installs and compiles nothing. */
function etcdVersion() {
  const found = /\bapiVersion = '(.+)'/.exec(readFileSync(join(root, 'src', 'base', 'version.ts'), 'utf8'));
  if (found === null) throw new ReleaseError('src/base/version.ts does not define apiVersion');
  return found[1];
}
