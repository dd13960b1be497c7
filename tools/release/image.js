// @ts-check
/** The image as a tar file in the OCI layout. It also has the manifest that older versions of `docker load` need. */
import { mkdirSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryUrl } from './addresses.js';
import { imageSettings } from './dockerfile.js';
import { compress, levelOf, normalizeModes, sha256Of, sourceDate, writeFile, writeTar } from './files.js';
import { writeImageRoot } from './image-root.js';
import { project, version } from './targets.js';

/** @import { Installation } from './installation.js' */

const tag = `quorate:${version}`;
const typeOf = (/** @type {string} */ name) => `application/vnd.oci.image.${name}`;
const pathOf = (/** @type {{ digest: string }} */ { digest }) => `blobs/${digest.replace(':', '/')}`;

/**
 * @param {Installation} installation
 * @param {{ file: string, work: string, quick: boolean }} options
 */
export function writeImage(installation, { file, work, quick }) {
  const layout = join(work, 'layout');
  const folders = { base: join(work, 'base'), programs: join(work, 'programs') };
  writeImageRoot(installation, folders);
  mkdirSync(join(layout, 'blobs', 'sha256'), { recursive: true });

  /** @type {(type: string, path: string) => { mediaType: string, digest: string, size: number }} */
  const addFile = (type, path) => {
    const descriptor = { mediaType: typeOf(type), digest: `sha256:${sha256Of(path)}`, size: statSync(path).size };
    renameSync(path, join(layout, pathOf(descriptor)));
    return descriptor;
  };
  const addJson = (/** @type {string} */ type, /** @type {object} */ value) => {
    writeFile(join(work, 'blob'), JSON.stringify(value));
    return addFile(type, join(work, 'blob'));
  };

  const tars = Object.values(folders).map((folder) => {
    writeTar(`${folder}.tar`, folder);
    return `${folder}.tar`;
  });
  const platform = { architecture: installation.target.arch, os: 'linux' };
  const config = addJson('config.v1+json', { ...platform, ...configOf(tars) });
  const layers = tars.map((tar) => addFile('layer.v1.tar+gzip', compress(tar, levelOf({ quick }))));
  const manifest = addJson('manifest.v1+json', {
    schemaVersion: 2,
    mediaType: typeOf('manifest.v1+json'),
    config,
    layers,
  });
  // containerd wants the name as Docker expands it.
  const annotations = {
    'io.containerd.image.name': `docker.io/library/${tag}`,
    'org.opencontainers.image.ref.name': version,
  };
  const indexes = {
    'oci-layout': { imageLayoutVersion: '1.0.0' },
    'index.json': {
      schemaVersion: 2,
      mediaType: typeOf('index.v1+json'),
      manifests: [{ ...manifest, platform, annotations }],
    },
    'manifest.json': [{ Config: pathOf(config), RepoTags: [tag], Layers: layers.map(pathOf) }],
  };
  for (const [name, value] of Object.entries(indexes)) writeFile(join(layout, name), JSON.stringify(value));
  normalizeModes(layout);
  writeTar(file, layout);
}

/** @param {readonly string[]} tars */
function configOf(tars) {
  const created = sourceDate().toISOString();
  const about = {
    title: 'Quorate',
    description: project.description,
    version,
    licenses: project.license,
    created,
    source: repositoryUrl,
  };
  const Labels = Object.fromEntries(
    Object.entries(about).map(([key, text]) => [`org.opencontainers.image.${key}`, text]),
  );
  return {
    created,
    config: { ...imageSettings(), Labels },
    rootfs: { type: 'layers', diff_ids: tars.map((tar) => `sha256:${sha256Of(tar)}`) },
    history: tars.map(() => ({ created, created_by: 'npm run release' })),
  };
}
