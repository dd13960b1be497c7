// @ts-check
/** `npm run release`: builds everything that people install into `dist/release/`. It publishes nothing. */
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { writeChart } from './release/chart.js';
import { ReleaseError, requirePrograms } from './release/commands.js';
import { writeDeb } from './release/deb.js';
import { debianPackages } from './release/debian-packages.js';
import { emptyFolder, sha256Of, writeFile, writeTarball } from './release/files.js';
import { writeImage } from './release/image.js';
import { writeImageRoot } from './release/image-root.js';
import { writeInstallation } from './release/installation.js';
import { stageNpmPackages, writeNpmPackages } from './release/npm-packages.js';
import { writeRpm } from './release/rpm.js';
import { sbomOf } from './release/sbom.js';
import { cacheFolder, hostTarget, targets, version } from './release/targets.js';
import { root } from './run.js';

/** @import { Target } from './release/targets.js' */

const usage = `usage: npm run release -- [--arch amd64|arm64]... [--output FOLDER] [--quick] [--rootfs FOLDER]

  --arch     build only for this architecture; by default, for both
  --output   write into this folder instead of dist/release
  --quick    compress less, and use the Debian packages of the last run
  --rootfs   only write the files of the image into this new folder, for this machine's architecture`;
const checksums = 'SHA256SUMS';

const options = readOptions();
const work = join(cacheFolder, `work-${process.pid}`);
process.on('exit', () => rmSync(work, { recursive: true, force: true }));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
try {
  requirePrograms(options.rootfs === undefined ? ['rpm'] : []);
  if (options.rootfs === undefined) await release(resolve(options.output ?? join(root, 'dist', 'release')));
  else await rootOnly(resolve(options.rootfs));
} catch (error) {
  if (!(error instanceof ReleaseError)) throw error;
  console.error(`Error: ${error.message}`);
  process.exitCode = 1;
}

function readOptions() {
  try {
    const { values } = parseArgs({
      options: {
        arch: { type: 'string', multiple: true },
        output: { type: 'string' },
        rootfs: { type: 'string' },
        quick: { type: 'boolean' },
        help: { type: 'boolean' },
      },
    });
    if (values.help) {
      console.log(usage);
      process.exit(0);
    }
    const unknown = values.arch?.find((name) => !targets.some(({ arch }) => arch === name));
    if (unknown !== undefined) throw new Error(`unknown architecture ${unknown}`);
    return { ...values, quick: values.quick === true };
  } catch (error) {
    console.error(`${/** @type {Error} */ (error).message}\n${usage}`);
    process.exit(2);
  }
}

/** @param {string} folder */
async function rootOnly(folder) {
  if (existsSync(folder)) throw new ReleaseError(`${folder} exists already`);
  const target = hostTarget();
  const debian = debianPackages(target, options);
  const staged = stageNpmPackages(join(work, 'npm'));
  const installation = await writeInstallation(join(work, 'quorate'), { target, debian, staged });
  writeImageRoot(installation, { base: folder, programs: folder });
}

/** @param {string} output */
async function release(output) {
  const isOurs = (/** @type {string} */ name) => name === checksums || name.startsWith('quorate');
  const names = existsSync(output) ? readdirSync(output) : [];
  if (names.length > 0 && !(names.includes(checksums) && names.every(isOurs)))
    throw new ReleaseError(`${output} would be replaced, but it contains something other than a release`);
  // The files are written here and then renamed, so that an interrupted release is never published.
  const unfinished = emptyFolder(`${output}.part`);
  writeChart(unfinished, work);
  const available = availableTargets();
  const staged = stageNpmPackages(join(work, 'npm'));
  writeNpmPackages(staged, unfinished);
  for (const { target, debian } of available) {
    console.log(`building for linux-${target.arch}`);
    const folder = join(work, target.arch);
    const name = `quorate-${version}-linux-${target.arch}`;
    const installation = await writeInstallation(join(folder, name), { target, debian, staged });
    writeTarball(join(unfinished, `${name}.tar.gz`), installation.folder, options);
    await writeDeb(installation, { output: unfinished, work: join(folder, 'deb'), quick: options.quick });
    writeRpm(join(folder, 'deb'), { target, version, output: unfinished, quick: options.quick });
    writeImage(installation, { file: join(unfinished, `${name}.oci.tar`), work: join(folder, 'image'), ...options });
    writeFile(join(unfinished, `${name}.cdx.json`), sbomOf(name, installation.components));
    writeFile(join(unfinished, `${name}.oci.cdx.json`), sbomOf(`${name}.oci`, installation.imageComponents));
  }
  const files = readdirSync(unfinished).sort();
  const lines = files.map((name) => `${sha256Of(join(unfinished, name))}  ${name}\n`);
  writeFile(join(unfinished, checksums), lines.join(''));
  rmSync(output, { recursive: true, force: true });
  renameSync(unfinished, output);
  for (const name of [...files, checksums]) console.log(join(relative('', output) || basename(output), name));
}

/** Ubuntu, for one, has the packages of another architecture only after its sources were changed. */
function availableTargets() {
  const wanted = targets.filter(({ arch }) => options.arch?.includes(arch) ?? true);
  return wanted.flatMap((/** @type {Target} */ target) => {
    try {
      return [{ target, debian: debianPackages(target, options) }];
    } catch (error) {
      if (!(error instanceof ReleaseError) || options.arch !== undefined || target === hostTarget()) throw error;
      console.warn(`Warning: the release has nothing for ${target.arch}: ${error.message}`);
      return [];
    }
  });
}
