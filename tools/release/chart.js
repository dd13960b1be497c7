// @ts-check
/** The Helm chart as `helm package` would pack it, but with fixed times. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.js';
import { imageName, repositoryUrl } from './addresses.js';
import { ReleaseError } from './commands.js';
import { copy, normalizeModes, writeFile, writeTarball } from './files.js';
import { version } from './targets.js';

const source = join(root, 'deploy', 'helm', 'quorate');

/**
 * @param {string} output
 * @param {string} work
 */
export function writeChart(output, work) {
  if (!existsSync(source)) throw new ReleaseError(`the chart is missing: ${source}`);
  const chart = readFileSync(join(source, 'Chart.yaml'), 'utf8');
  for (const key of ['version', 'appVersion']) {
    const found = new RegExp(`^${key}: *["']?([^"'\\s]+)`, 'm').exec(chart)?.[1];
    if (found !== version) throw new ReleaseError(`${key} in Chart.yaml is ${found}, but package.json has ${version}`);
  }
  const folder = join(work, 'chart', 'quorate');
  copy(source, folder);
  // Helm turns this into the annotation by which a registry links the chart to its repository.
  if (repositoryUrl !== undefined) writeFile(join(folder, 'Chart.yaml'), `${chart}sources: ["${repositoryUrl}"]\n`);
  if (imageName !== undefined) for (const name of ['values.yaml', 'files/defaults.yaml']) setImage(join(folder, name));
  normalizeModes(folder);
  writeTarball(join(output, `quorate-chart-${version}.tgz`), folder);
}

/**
 * Makes the published image the default, and drops the comment that asks for one.
 *
 * @param {string} file
 */
function setImage(file) {
  const values = readFileSync(file, 'utf8');
  const setting = /^image:\n(?: +#.*\n)* +repository: .*/m;
  if (!setting.test(values)) throw new ReleaseError(`repository must be the first key of image in ${file}`);
  writeFile(file, values.replace(setting, `image:\n  repository: ${imageName}`));
}
