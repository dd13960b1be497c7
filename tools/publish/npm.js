// @ts-check
/** Publishes the two npm packages. npm reads the login and the `provenance` setting from its own configuration. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { command, lookUp } from '../release/commands.js';
import { npmNames } from '../release/npm-packages.js';
import { version } from '../release/targets.js';
import { conflict } from './release.js';
import { npmTagOf } from './versions.js';

/** @import { Release, Step } from './release.js' */

/** Without a log level, `npm run --silent` would hide npm's errors. */
const flags = [`--registry=${process.env.NPM_REGISTRY}`, '--loglevel=error'];

/**
 * @param {Release} release
 * @returns {Step[]}
 */
export function planNpm({ folder }) {
  return npmNames.flatMap((name) => {
    const file = join(folder, `${name}-${version}.tgz`);
    const published = view(`${name}@${version}`, 'dist.integrity');
    if (published === `sha512-${createHash('sha512').update(readFileSync(file)).digest('base64')}`) return [];
    if (published !== undefined) throw conflict(`the npm package ${name}@${version}`);
    const tag = npmTagOf(version, view(`${name}@latest`, 'version'));
    return {
      description: `publish ${name}@${version} on npm as ${tag}`,
      run: () => command('npm', ['publish', file, '--access=public', `--tag=${tag}`, ...flags]),
    };
  });
}

/** @type {(spec: string, field: string) => string | undefined} */
function view(spec, field) {
  return lookUp('npm', ['view', spec, field, ...flags], /\bcode E404\b/)?.trim() || undefined;
}
