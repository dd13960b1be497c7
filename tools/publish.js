// @ts-check
/**
 * `npm run release:publish`: publishes the files that `npm run release` built. See `docs/internals/publishing.md`.
 *
 * Every destination is compared with the files before anything is written. What is already there is skipped, and a
 * difference ends the run. A failed run can therefore be repeated, and a version never mixes the files of two builds.
 */
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { planGitHub } from './publish/github.js';
import { planNpm } from './publish/npm.js';
import { planChart, planImage } from './publish/oci.js';
import { readRelease } from './publish/release.js';
import { ReleaseError } from './release/commands.js';
import { root } from './run.js';

const usage = `usage: npm run release:publish -- [--from FOLDER] [--dry-run]

  --from      publish this folder instead of dist/release
  --dry-run   compare the files with what is published, and only list the remaining steps`;

const options = readOptions();
const work = mkdtempSync(join(tmpdir(), 'quorate-publish-'));
process.on('exit', () => rmSync(work, { recursive: true, force: true }));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
try {
  await publish();
} catch (error) {
  if (!(error instanceof ReleaseError)) throw error;
  console.error(`Error: ${error.message}`);
  process.exitCode = 1;
}

async function publish() {
  const release = readRelease(resolve(options.from ?? join(root, 'dist', 'release')));
  const github = await planGitHub(release);
  const image = planImage(release, work);
  // The draft comes first, because it keeps the files for a later attempt. npm follows the other uploads, because it
  // never accepts a version twice.
  const uploads = [...github.draft, ...image.upload, ...planChart(release), ...planNpm(release)];
  const steps = [...uploads, ...image.aliases, ...github.announce];
  if (steps.length === 0) console.log('everything is already published');
  for (const { description, run } of steps) {
    console.log(description);
    if (!options['dry-run']) await run();
  }
  // The workflow deploys the site only for the latest release.
  if (process.env.GITHUB_OUTPUT) appendFileSync(process.env.GITHUB_OUTPUT, `latest=${github.isLatest}\n`);
}

function readOptions() {
  try {
    const { values } = parseArgs({
      options: { from: { type: 'string' }, 'dry-run': { type: 'boolean' }, help: { type: 'boolean' } },
    });
    // Without the `--` in front of it, npm takes this flag for itself and passes it on as a variable.
    if (!values.help) return { 'dry-run': process.env.npm_config_dry_run === 'true', ...values };
    console.log(usage);
    process.exit(0);
  } catch (error) {
    console.error(`${/** @type {Error} */ (error).message}\n${usage}`);
    process.exit(2);
  }
}
