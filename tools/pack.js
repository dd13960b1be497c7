/**
 * `npm run pack`: builds the project and makes the packages to publish, `dist/quorate.tgz` and
 * `dist/quorate-client.tgz`. `node tools/pack.js FOLDER` writes them
 * there instead of `dist/`.
 *
 * `quorate` has the same files as the result of `npm pack`. Its manifest and its documents lose what only works in a
 * clone: scripts, development dependencies and links to sources. It has the generated references in full.
 */
import { spawnSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { fileOf } from './pack/code.js';
import { writeContents } from './pack/contents.js';
import { client, entriesOf, project, quorate } from './pack/packages.js';
import { npmRepository } from './release/addresses.js';
import { build, install, npmCommand, root } from './run.js';

const output = resolve(process.argv[2] ?? join(root, 'dist'));

install();
build();
// Imported here, because a fresh clone has not built what the generators of the references import.
const { writeDocuments } = await import('./pack/documents.js');
for (const [wanted, fill] of [
  [quorate, fillQuorate],
  [client, fillClient],
]) {
  const folder = join(output, 'packages', wanted.name);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  await fill(folder);
  console.log(archive(wanted.name, folder));
}

function fillQuorate(folder) {
  const paths = npmPack(root, '--dry-run').files.map(({ path }) => path);
  for (const path of paths) cpSync(join(root, path), join(folder, path));
  const pages = paths.filter((path) => path.endsWith('.md') && path !== quorate.readme);
  writeDocuments({ ...quorate, pages }, folder);
  const { description, bin, main, types, typesVersions, exports } = project;
  writeManifest({ ...quorate, description, bin, main, types, typesVersions, exports }, folder);
}

async function fillClient(folder) {
  await writeContents(client, folder);
  copyFileSync(join(root, 'LICENSE'), join(folder, 'LICENSE'));
  writeDocuments(client, folder);
  const entries = entriesOf(client).map(([entry, module]) => [entry, conditionsOf(fileOf(entry), module)]);
  const exports = Object.fromEntries(entries);
  writeManifest(
    {
      ...client,
      main: exports['.'].require.default,
      types: exports['.'].require.types,
      typesVersions: { '*': { recipes: [exports['./recipes'].require.types] } },
      exports: { ...exports, './package.json': './package.json' },
    },
    folder,
  );
}

/** The same conditions as in `package.json`: whatever can require a module gets the module. */
function conditionsOf(file, module) {
  const esm = `./${file}.js`;
  const commonJs = esm.replace('/lib/', '/cjs/');
  return {
    require: { types: `./types/${module}.d.ts`, 'module-sync': esm, module: esm, bun: esm, default: commonJs },
    types: `./${file}.d.ts`,
    default: esm,
  };
}

function writeManifest(wanted, folder) {
  const { name, description, bin, main, types, typesVersions, exports, dependencies, optionalDependencies } = wanted;
  const { version, license, type, engines } = project;
  const manifest = {
    name,
    version,
    description,
    keywords: ['etcd', 'raft', 'distributed', 'key-value', 'lock', 'configuration'],
    license,
    repository: npmRepository,
    type,
    engines,
    sideEffects: false,
    bin,
    main,
    types,
    typesVersions,
    exports,
    dependencies,
    optionalDependencies,
    // The declarations name types of Node, such as EventEmitter. Programs in JavaScript do not need them.
    peerDependencies: { '@types/node': '>=20' },
    peerDependenciesMeta: { '@types/node': { optional: true } },
  };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
}

function npmPack(folder, ...flags) {
  const { status, stdout, stderr } = spawnSync(...npmCommand(['pack', '--json', '--ignore-scripts', ...flags]), {
    cwd: folder,
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`npm pack: ${stderr}`);
  // npm 12 prints an object by package name, and older versions print a list.
  return Object.values(JSON.parse(stdout))[0];
}

function archive(name, folder) {
  const { filename, files, size, unpackedSize } = npmPack(folder);
  const file = join(output, `${name}.tgz`);
  renameSync(join(folder, filename), file);
  const megabytes = (bytes) => (bytes / 1_000_000).toFixed(1);
  return `${relative('', file)}: ${files.length} files, ${megabytes(size)} MB, ${megabytes(unpackedSize)} MB unpacked`;
}
