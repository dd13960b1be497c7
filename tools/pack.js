/**
 * `npm run pack`: builds the project and makes the packages to publish, `dist/quorate.tgz` and
 * `dist/quorate-client.tgz`. `npm publish ./dist/quorate.tgz` publishes one.
 *
 * `quorate` has the same files as the result of `npm pack`. Its manifest and its documents lose what only works in a
 * clone: scripts, development dependencies and links to sources.
 */
import { spawnSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileOf } from './pack/code.js';
import { writeContents } from './pack/contents.js';
import { writeDocuments } from './pack/documents.js';
import { client, entriesOf, project, quorate } from './pack/packages.js';
import { build, install, root } from './run.js';

install();
build();
for (const [wanted, fill] of [
  [quorate, fillQuorate],
  [client, fillClient],
]) {
  const folder = join(root, 'dist', 'packages', wanted.name);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  await fill(folder);
  console.log(archive(wanted.name, folder));
}

function fillQuorate(folder) {
  const paths = npmPack(root, '--dry-run').files.map(({ path }) => path);
  for (const path of paths) cpSync(join(root, path), join(folder, path));
  writeDocuments({ ...quorate, pages: paths.filter((path) => /^docs\/.*\.md$/.test(path)) }, folder);
  const { description, bin, exports } = project;
  writeManifest({ ...quorate, description, bin, exports }, folder);
}

async function fillClient(folder) {
  await writeContents(client, folder);
  copyFileSync(join(root, 'LICENSE'), join(folder, 'LICENSE'));
  writeDocuments(client, folder);
  const entries = entriesOf(client).map(([entry, module]) => [
    entry,
    { types: `./types/${module}.d.ts`, default: `./${fileOf(entry)}.js` },
  ]);
  writeManifest({ ...client, exports: { ...Object.fromEntries(entries), './package.json': './package.json' } }, folder);
}

function writeManifest({ name, description, bin, exports, dependencies }, folder) {
  const { version, license, type, engines } = project;
  const manifest = {
    name,
    version,
    description,
    keywords: ['etcd', 'raft', 'distributed', 'key-value', 'lock', 'configuration'],
    license,
    type,
    engines,
    sideEffects: false,
    bin,
    exports,
    dependencies,
    // The declarations name types of Node, such as EventEmitter. Programs in JavaScript do not need them.
    peerDependencies: { '@types/node': '>=20' },
    peerDependenciesMeta: { '@types/node': { optional: true } },
  };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
}

function npmPack(folder, ...flags) {
  const { status, stdout, stderr } = spawnSync('npm', ['pack', '--json', '--ignore-scripts', ...flags], {
    cwd: folder,
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`npm pack: ${stderr}`);
  return JSON.parse(stdout)[0];
}

function archive(name, folder) {
  const { filename, files, size, unpackedSize } = npmPack(folder);
  const file = join('dist', `${name}.tgz`);
  renameSync(join(folder, filename), join(root, file));
  const megabytes = (bytes) => (bytes / 1_000_000).toFixed(1);
  return `${file}: ${files.length} files, ${megabytes(size)} MB, ${megabytes(unpackedSize)} MB unpacked`;
}
