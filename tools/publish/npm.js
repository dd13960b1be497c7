// @ts-check
/** Publishes the two npm packages. npm reads the login and the `provenance` setting from its own configuration. */
import { createHash } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { npmRepository } from '../release/addresses.js';
import { command, lookUp, ReleaseError } from '../release/commands.js';
import { emptyFolder, filesIn, normalizeModes, writeTarball } from '../release/files.js';
import { npmNames } from '../release/npm-packages.js';
import { version } from '../release/targets.js';
import { clientPackage, publishedNameOf, serverPackage, withPublishedNames } from './npm-names.js';
import { conflict } from './release.js';
import { npmTagOf } from './versions.js';

/** @import { Release, Step } from './release.js' */

/**
 * @typedef {object} Manifest What `npm view` prints of a version.
 * @property {string} [version]
 * @property {(string | { name: string })[]} [maintainers] One that has an address is printed as `user <email>`.
 * @property {{ url?: string }} [repository]
 * @property {{ integrity?: string }} [dist]
 */

/** Without a log level, `npm run --silent` would hide npm's errors. */
const flags = [`--registry=${process.env.NPM_REGISTRY}`, '--loglevel=error'];
const denied = /\bcode (ENEEDAUTH|E40[134])\b/;

/**
 * @param {Pick<Release, 'folder'>} release
 * @returns {Step[]}
 */
export function planNpm({ folder }) {
  if (serverPackage === clientPackage) throw badName(clientPackage, 'is given to both packages');
  const user = lookUp('npm', ['whoami', ...flags], denied)?.trim();
  return npmNames.flatMap((builtName) => {
    const name = publishedNameOf(builtName);
    if (!/^(@[a-z\d][a-z\d._-]*\/)?[a-z\d][a-z\d._-]*$/.test(name)) throw badName(name, 'is not valid');
    const latest = view(`${name}@latest`);
    if (latest === undefined) checkCanCreate(name, user);
    else if (!isOurs(latest, user)) throw badName(name, 'belongs to another project');
    const file = fileToUpload(folder, builtName);
    const published = latest && view(`${name}@${version}`)?.dist?.integrity;
    if (published === `sha512-${createHash('sha512').update(readFileSync(file)).digest('base64')}`) return [];
    if (published !== undefined) throw conflict(`the npm package ${name}@${version}`);
    const tag = npmTagOf(version, latest?.version);
    return {
      description: `publish ${name}@${version} on npm as ${tag}`,
      run: () => command('npm', ['publish', file, '--access=public', `--tag=${tag}`, ...flags]),
    };
  });
}

/** @type {(name: string, why: string) => ReleaseError} */
const badName = (name, why) =>
  new ReleaseError(
    `the npm name "${name}" ${why}. Set NPM_PACKAGE or NPM_CLIENT_PACKAGE; see docs/internals/publishing.md`,
  );

/**
 * A trusted publisher has no user, so it can only go by the repository that the package names.
 *
 * @type {(latest: Manifest, user: string | undefined) => boolean}
 */
function isOurs({ maintainers = [], repository }, user) {
  if (user !== undefined && maintainers.length > 0)
    return maintainers.some((each) => (typeof each === 'string' ? each.split(' ')[0] : each.name) === user);
  return npmRepository !== undefined && repository?.url?.toLowerCase() === npmRepository.url.toLowerCase();
}

/** @type {(name: string, user: string | undefined) => void} */
function checkCanCreate(name, user) {
  if (user === undefined)
    throw new ReleaseError(`the first release of ${name} needs an npm login; see docs/internals/publishing.md`);
  const scope = /^@(.+)\//.exec(name)?.[1];
  if (scope === undefined || scope === user) return;
  const members = JSON.parse(lookUp('npm', ['org', 'ls', scope, '--json', ...flags], denied) ?? '{}');
  if (!Object.hasOwn(members, user))
    throw badName(name, `is in a scope that ${user} does not belong to, or that this token may not read`);
}

/**
 * Returns the built tarball, or a renamed copy beside the release's folder. The copy has the same bytes in every run,
 * and stays there in case it must be published by hand.
 *
 * @type {(folder: string, builtName: string) => string}
 */
function fileToUpload(folder, builtName) {
  const built = join(folder, `${builtName}-${version}.tgz`);
  if (npmNames.every((name) => publishedNameOf(name) === name)) return built;
  const unpacked = emptyFolder(join(`${folder}.npm`, builtName));
  command('tar', ['-xzf', built, '--no-same-owner', '-C', unpacked]);
  const content = join(unpacked, 'package');
  /** @type {(path: string, change: (text: string) => string) => void} */
  const edit = (path, change) => writeFileSync(join(content, path), change(readFileSync(join(content, path), 'utf8')));
  // The programs' bundles must keep the text that their compiled code was made from.
  for (const path of filesIn(content))
    if (/\.(md|[cm]?js|ts)$/.test(path) && !path.includes('/bundle/')) edit(path, withPublishedNames);
  edit(
    'package.json',
    (text) => `${JSON.stringify({ ...JSON.parse(text), name: publishedNameOf(builtName) }, null, 2)}\n`,
  );
  normalizeModes(content);
  const copy = `${unpacked}-${version}.tgz`;
  writeTarball(copy, content);
  rmSync(unpacked, { recursive: true });
  return copy;
}

/** @type {(spec: string) => Manifest | undefined} */
function view(spec) {
  const printed = lookUp('npm', ['view', spec, '--json', ...flags], /\bcode E404\b/);
  // npm 12 prints a list even for one version.
  return printed?.trim() ? [JSON.parse(printed)].flat()[0] : undefined;
}
