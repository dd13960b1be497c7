/** What each package offers. A new entry in the `exports` of `package.json` becomes part of `quorate` by itself. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root } from '../run.js';

export const project = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

const imports = Object.keys(project.exports).filter((entry) => entry !== './package.json');

/** The entry for each module that a program in `bin/` loads: `lib/dev` for `cli/dev/dev`. */
function modulesOfPrograms() {
  const texts = readdirSync(join(root, 'bin')).map((name) => readFileSync(join(root, 'bin', name), 'utf8'));
  const found = texts.flatMap((text) => [...text.matchAll(/\bload\('([\w/-]+)'\)/g)]);
  return Object.fromEntries(found.map(([, module]) => [`lib/${basename(module)}`, module]));
}

/** Modules that are loaded by their path. The folder matters, because paths are relative to the loading module. */
const loadedByPath = {
  ...modulesOfPrograms(),
  'host/password-worker': 'host/password-worker',
  'backup/worker': 'backup/worker',
  'backup/verifier': 'backup/verifier',
  'lib/child': 'cli/dev/child',
  'lib/waker': 'cli/dev/waker',
};

/** The code of these is joined with ours. Otherwise a start would load a hundred small modules, and AWS's would take over 20 MB. */
const joined = /^(@(bufbuild|aws-sdk|smithy|exodus)\/|cborg$)/;
const dependencies = Object.fromEntries(Object.entries(project.dependencies).filter(([name]) => !joined.test(name)));

export const quorate = {
  name: 'quorate',
  exports: Object.fromEntries(imports.map((entry) => [entry, entry])),
  dependencies,
  optionalDependencies: project.optionalDependencies,
  loadedByPath,
  requiredByPath: ['backup/aws-libraries.cjs'],
  folders: { 'dist/bundle': 'bundle', 'dist/ui': 'ui' },
  readme: 'README.md',
  readmeEdits: [],
  unpublishedEdits: [['Quorate is not on npm yet. ', '']],
  renamed: {},
};

export const client = {
  name: 'quorate-client',
  description: 'Client for etcd without dependencies: watches that survive everything, leases, locks, elections',
  exports: { '.': './client', './recipes': './recipes' },
  dependencies: {},
  loadedByPath: {},
  requiredByPath: [],
  folders: {},
  readme: 'docs/how-to/client.md',
  readmeEdits: [
    [/^# .*/, '# quorate-client'],
    [/^\[The full package\].*\n\n/m, ''],
  ],
  unpublishedEdits: [['It is not on npm yet, so run', 'Run']],
  pages: [
    'how-to/from-etcd3',
    'how-to/recipes',
    'how-to/services',
    'reference/client-reference',
    'reference/recipes-reference',
  ].map((page) => `docs/${page}.md`),
  renamed: { 'quorate/client': 'quorate-client', 'quorate/recipes': 'quorate-client/recipes' },
};

/** The entries that exist, as pairs of the name in the package and the compiled module without its extension. */
export const entriesOf = ({ exports }) =>
  Object.entries(exports)
    .filter(([, entry]) => entry in project.exports)
    .map(([name, entry]) => [
      name,
      project.exports[entry].require.types.replace(/^\.\/dist\/package\/types\/|\.d\.ts$/g, ''),
    ]);

/** Replaces the names of imports in a text with those that the package has. */
export const renamedIn = ({ renamed }, text) =>
  Object.entries(renamed).reduce((before, [name, other]) => before.replaceAll(name, other), text);
