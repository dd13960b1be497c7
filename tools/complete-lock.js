// @ts-check
/**
 * Adds the native packages of other platforms to the lock file, each with its integrity hash. Run it after
 * `npm install`.
 *
 * npm leaves out an optional package that it could not fetch, and `npm ci` then refuses the lock file on the platform
 * that needs it. This tool asks the registry for each such package, and fails if one does not exist.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { npmCommand, root } from './run.js';

/**
 * @typedef {object} Entry
 * @property {string} version
 * @property {string} [integrity]
 * @property {string} [resolved]
 * @property {boolean} [dev]
 * @property {Record<string, string>} [optionalDependencies]
 */

const path = join(root, 'package-lock.json');
/** @type {{ packages: Record<string, Entry> }} */
const lock = JSON.parse(readFileSync(path, 'utf8'));
let completed = 0;

for (const [parent, { optionalDependencies = {}, dev }] of Object.entries(lock.packages)) {
  for (const [name, range] of Object.entries(optionalDependencies)) {
    const nested = `${parent}/node_modules/${name}`;
    const place = nested in lock.packages ? nested : `node_modules/${name}`;
    const known = lock.packages[place];
    if (known?.integrity !== undefined) continue;
    const entry = entryOf(`${name}@${known?.version ?? range.replace(/^[\^~]/, '')}`, dev);
    if (entry === undefined) continue;
    lock.packages[place] = entry;
    completed++;
  }
}
// Without an address, npm uses the registry of whoever installs.
for (const entry of Object.values(lock.packages)) delete entry.resolved;
lock.packages = Object.fromEntries(Object.entries(lock.packages).sort(([a], [b]) => (a < b ? -1 : 1)));
writeFileSync(path, `${JSON.stringify(lock, null, 2)}\n`);
console.log(`completed ${completed} native packages of other platforms in package-lock.json`);

/**
 * @param {string} spec A name with an exact version.
 * @param {boolean | undefined} dev
 */
function entryOf(spec, dev) {
  const { status, stdout } = spawnSync(...npmCommand(['view', spec, '--json']), { encoding: 'utf8' });
  // npm 12 prints a list even for one version.
  const [found = {}] = status === 0 ? [JSON.parse(stdout || '{}')].flat() : [];
  const { version, dist, cpu, libc, license, os, engines } = found;
  if (dist?.integrity !== undefined)
    return { version, integrity: dist.integrity, cpu, dev, libc, license, optional: true, os, engines };
  console.error(`the registry does not have ${spec}: choose a version that is published for all platforms`);
  process.exitCode = 1;
  return undefined;
}
