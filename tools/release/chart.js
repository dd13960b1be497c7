// @ts-check
/** The Helm chart as `helm package` would pack it, but with fixed times. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.js';
import { ReleaseError } from './commands.js';
import { copy, normalizeModes, writeTarball } from './files.js';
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
  normalizeModes(folder);
  writeTarball(join(output, `quorate-chart-${version}.tgz`), folder);
}
