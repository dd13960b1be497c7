// @ts-check
/**
 * `npm test [-- [--TIER] FILTER...]`: installs the dependencies, builds what the chosen unit tests need, and runs them. This
 * needs nothing but Node.
 *
 * Without arguments, it runs the quick tier of `test/tiers.js`. A filter selects the files of any tier whose path contains
 * it. Long tests run one at a time.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, compile, install, root } from './run.js';
import { builtPath, scriptsFor, startsPrograms } from './test/processes.js';
import { isLong, tiers } from './test/tiers.js';

/** A file whose test has failed may keep its process alive. On a busy machine, the slowest process takes minutes. */
const fileMsMax = 20 * 60_000;

const words = process.argv.slice(2);
const isQuick = words.length === 0;
const { quick, ...others } = tiers;
const named = Object.entries(others).filter(([name]) => words.includes(`--${name}`));
const filters = words.filter((word) => !named.some(([name]) => word === `--${name}`));
const chosen = named.length > 0 ? named.map(([, tier]) => tier) : [isQuick ? quick : tiers.all];

const sources = ['src', 'ui', 'bench', 'tests/harness', 'tests/selection', 'tools']
  .flatMap(testsIn)
  .filter((path) => chosen.some((has) => has(path)))
  .filter((path) => filters.length === 0 || filters.some((part) => path.includes(part)));
const unmatched = filters.filter((part) => !sources.some((path) => path.includes(part)));
if (unmatched.length > 0) {
  console.error(`no unit test has ${unmatched.join(' or ')} in its path`);
  console.error(
    'usage: npm test [-- [--core | --host | --long | --all] FILTER...]; "npm run test:full -- --list" lists the other suites',
  );
  process.exit(1);
}

install();
if (sources.some(startsPrograms)) build();
else compile();
await bundleDashboardTests(sources.filter((path) => path.startsWith('ui/')));
const short = sources.filter((path) => !isLong(path));
const results = [
  // Many files wait for sockets and disks, so one more than there are cores keeps all cores busy.
  passes(scriptsFor(short, { hasFewSeeds: isQuick }), availableParallelism() + 1),
  passes(sources.filter(isLong).map(builtPath), 1),
];
if (isQuick)
  console.log(
    '\n".ci/run" adds the slow tests, the simulations and more seeds. "npm run test:full" has the long tests and all other suites.',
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
function passes(files, concurrency) {
  if (files.length === 0) return true;
  const flags = [
    '--enable-source-maps',
    '--test',
    `--test-concurrency=${concurrency}`,
    `--test-timeout=${fileMsMax}`,
    `--test-reporter=${pathToFileURL(join(root, 'tools', 'reporter.js'))}`,
  ];
  return spawnSync(process.execPath, [...flags, ...files], { cwd: root, stdio: 'inherit' }).status === 0;
}
