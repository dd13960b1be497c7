// @ts-check
/**
 * `npm test [-- FILTER...]`: installs the dependencies, builds what the chosen unit tests need, and runs them. This needs
 * nothing but Node.
 *
 * Two kinds of files are left out. `--simulations` runs only the slowest simulations, which belong to the gate. `--long`
 * runs only the files named `*.long.test.ts`, one at a time. `--all` runs every kind, and so does a filter, which selects
 * the files whose path contains it.
 *
 * `TEST_CORE_NODE` names another Node for the short tests of the core and the simulator.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, compile, install, root } from './run.js';

/** A file whose test has failed may keep its process alive. On a busy machine, the slowest file takes minutes. */
const fileMsMax = 20 * 60_000;
/** The tests of these folders have no hooks, and leave nothing behind in their process. */
const sharedFolders = new Set('apply base cluster http lease member mvcc quotas raft rpc server v2 wire'.split(' '));
const simulations =
  /^src\/(sim\/(applications|etcd-issues|regressions|runs)\/|backup\/(simulation|verdict|copies|lost-answer)\.)/;

const words = process.argv.slice(2);
const filters = words.filter((word) => !['--long', '--simulations', '--all'].includes(word));
const named = ['long', 'simulations'].filter((kind) => words.includes(`--${kind}`));
const kinds = named.length > 0 ? named : words.length > 0 ? ['short', 'simulations', 'long'] : ['short'];

const known = ['src', 'ui', 'bench', 'tests/harness', 'tests/selection', 'tools'].flatMap(testsIn);
const sources = known.filter(
  (path) => kinds.includes(kindOf(path)) && (filters.length === 0 || filters.some((part) => path.includes(part))),
);
const long = sources.filter((path) => kindOf(path) === 'long');
const short = sources.filter((path) => kindOf(path) !== 'long');
const unmatched = filters.filter((part) => !sources.some((path) => path.includes(part)));
if (unmatched.length > 0) {
  console.error(`no unit test has ${unmatched.join(' or ')} in its path`);
  console.error(
    'usage: npm test [-- [--long | --simulations | --all] FILTER...]; "npm run test:full -- --list" lists the other suites',
  );
  process.exit(1);
}

install();
if (sources.some(startsPrograms)) build();
else compile();
await bundleDashboardTests(sources.filter((path) => path.startsWith('ui/')));
const coreNode = process.env.TEST_CORE_NODE;
const isCore = (/** @type {string} */ path) =>
  sharedFolders.has(folderOf(path)) || folderOf(path) === 'sim' || simulations.test(path);
const core = coreNode ? short.filter(isCore) : [];
const others = short.filter((path) => !core.includes(path));
// Many files wait for sockets and disks, so one more than there are cores keeps all cores busy.
const concurrency = availableParallelism() + 1;
const results = [
  passes(grouped(core), concurrency, coreNode),
  passes(grouped(others), concurrency),
  passes(long.map(builtPath), 1),
];
if (words.length === 0)
  console.log(
    '\n".ci/run" adds the slowest simulations, and "npm run test:full" has the long tests and all other suites.',
  );
process.exit(results.every(Boolean) ? 0 : 1);

/**
 * Lists sources rather than built files, because `dist/` may still hold tests that were renamed or deleted.
 *
 * @param {string} folder
 */
function testsIn(folder) {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((path) => /\.test\.[jt]s$/.test(path))
    .map((path) => `${folder}/${path.replaceAll('\\', '/')}`)
    .sort();
}

/**
 * The path is relative to the root, because a command line on Windows holds only 32,767 characters.
 *
 * @param {string} source
 */
function builtPath(source) {
  const built = source.replace(/^src\//, 'dist/').replace(/^ui\//, 'dist/ui-tests/');
  return built.replace(/\.ts$/, '.js');
}

/** @param {string} source */
function kindOf(source) {
  if (source.includes('.long.test.')) return 'long';
  return simulations.test(source) ? 'simulations' : 'short';
}

/**
 * Only other processes load the bundles, the dashboard and `dist/package/`, which take most of a build's time.
 *
 * @param {string} source
 */
function startsPrograms(source) {
  return /node:child_process|fixtures\/launched-program/.test(readFileSync(join(root, source), 'utf8'));
}

/** @param {string} source */
function folderOf(source) {
  return /^src\/([^/]+)\//.exec(source)?.[1] ?? '';
}

/**
 * Returns the files to run. The tests of each shared folder get one process, because loading and warming up a member's
 * code takes longer than most files' tests.
 *
 * @param {string[]} sources
 */
function grouped(sources) {
  mkdirSync(join(root, 'dist', 'all-tests'), { recursive: true });
  const groups = [...new Set(sources.map(folderOf))]
    .filter((folder) => sharedFolders.has(folder))
    .map((folder) => {
      const files = sources.filter((source) => folderOf(source) === folder).map(builtPath);
      const path = `dist/all-tests/${folder}.js`;
      writeFileSync(join(root, path), files.map((file) => `import '../../${file}';\n`).join(''));
      return path;
    });
  return [...groups, ...sources.filter((source) => !sharedFolders.has(folderOf(source))).map(builtPath)];
}

/**
 * The dashboard's sources are written for a bundler, so Node cannot run them as they are.
 *
 * @param {string[]} entryPoints
 */
async function bundleDashboardTests(entryPoints) {
  if (entryPoints.length === 0) return;
  // It may have been installed only a moment ago.
  const esbuild = await import('esbuild');
  await esbuild.build({
    absWorkingDir: root,
    entryPoints,
    outbase: 'ui',
    outdir: 'dist/ui-tests',
    bundle: true,
    platform: 'node',
    format: 'esm',
    sourcemap: true,
    logLevel: 'warning',
  });
}

/**
 * @param {string[]} files
 * @param {number} concurrency
 */
function passes(files, concurrency, node = process.execPath) {
  if (files.length === 0) return true;
  const flags = [
    '--enable-source-maps',
    '--test',
    `--test-concurrency=${concurrency}`,
    `--test-timeout=${fileMsMax}`,
    `--test-reporter=${pathToFileURL(join(root, 'tools', 'reporter.js'))}`,
  ];
  return spawnSync(node, [...flags, ...files], { cwd: root, stdio: 'inherit' }).status === 0;
}
