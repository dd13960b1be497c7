// @ts-check
/** The commands, flags, variables and routes of the programs, from the tables that the programs themselves use. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** @import { Surface } from './snapshot.js' */

/**
 * @typedef {object} Command A command of either kind of command line.
 * @property {string} [use]
 * @property {string} [name]
 * @property {{ name: string, short?: string, choices?: string[] }[]} [flags]
 * @property {Command[]} [commands]
 */

/** @typedef {[owner: string, members: string[]]} Row */

/** @type {(checkout: string, module: string) => Promise<any>} */
const load = (checkout, module) => import(pathToFileURL(join(checkout, 'dist', `${module}.js`)).href);

/**
 * @param {string} checkout A folder with a built version of the project.
 * @returns {Promise<Surface>}
 */
export async function programsOf(checkout) {
  const { bin } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'));
  const { quoratectl } = await load(checkout, 'cli/ctl/quoratectl');
  const { program: v2 } = await load(checkout, 'cli/ctl-v2/quoratectl-v2');
  const trees = [
    quoratectl,
    { ...v2, name: 'quoratectl(v2)' },
    (await load(checkout, 'cli/utl/quorateutl')).quorateutl,
    ...(await load(checkout, 'cli/discovery/discovery')).quorate.commands.map(belowServer),
    ...(await load(checkout, 'cli/tcp-gateway/gateway')).quorate.commands.map(belowServer),
    belowServer((await load(checkout, 'cli/grpc-proxy/grpc-proxy')).grpcProxyCommand),
  ];
  return surfaceOf([
    ['programs', Object.keys(bin)],
    ...trees.flatMap((tree) => commandRows(tree, [])),
    ...(await serverRows(checkout)),
    ...(await devRows(checkout)),
    ...(await variableRows(checkout, quoratectl)),
  ]);
}

/**
 * `auth/demands.ts` has a row for each route of a member. Other tests hold it equal to what is served.
 *
 * @param {string} checkout
 * @returns {Promise<Surface>}
 */
export async function routesOf(checkout) {
  const { methodDemands, routeDemands } = await load(checkout, 'auth/demands');
  const { gatewayPaths, ownPaths, methodPathOf } = await load(checkout, 'http/json/paths');
  const proxyPages = readFileSync(join(checkout, 'dist', 'proxy', 'grpc', 'pages.js'), 'utf8');
  /** @type {(owner: string, ...members: string[]) => Row} */
  const row = (owner, ...members) => [owner, members];
  return surfaceOf([
    ...Object.keys(methodDemands).map((path) => row(`grpc ${path}`)),
    ...Object.entries(routeDemands).flatMap(([port, paths]) =>
      Object.keys(paths).map((path) => row(`${port} ${path}`)),
    ),
    ...Object.entries({ ...gatewayPaths, ...ownPaths }).map(([path, method]) =>
      row(`client ${path}`, methodPathOf(method)),
    ),
    ...[...proxyPages.matchAll(/\['(\/[\w/]+)', /g)].map(([, path]) => row(`grpc-proxy ${path}`)),
  ]);
}

/** @type {(rows: Row[]) => Surface} */
const surfaceOf = (rows) => new Map(rows.map(([owner, members]) => [owner, new Set(members)]));

/** @type {(command: Command) => string} */
const nameOf = ({ use, name }) => name ?? use?.split(' ')[0] ?? '';

/** @type {(command: Command) => Command} */
const belowServer = (command) => ({ ...command, name: `quorate ${nameOf(command)}` });

/**
 * @param {Command} command
 * @param {string[]} above
 * @returns {Row[]}
 */
function commandRows(command, above) {
  const path = [...above, nameOf(command)];
  const flags = (command.flags ?? []).flatMap(({ name, short, choices = [] }) => [
    `--${name}`,
    ...(short === undefined ? [] : [`-${short}`]),
    ...choices.map((choice) => `--${name}=${choice}`),
  ]);
  return [[path.join(' '), flags], ...(command.commands ?? []).flatMap((below) => commandRows(below, path))];
}

/**
 * @param {string} checkout
 * @returns {Promise<Row[]>}
 */
async function serverRows(checkout) {
  const { options, ignoredFlags, environmentNames } = await load(checkout, 'cli/server/options');
  const { featureNames } = await load(checkout, 'cli/server/feature-gates');
  /** @type {Row[]} */
  const flags = Object.values(options).map(({ flag, fileKey }) => [
    `quorate --${flag}`,
    [...environmentNames(flag), ...(fileKey === undefined ? [] : [`file:${fileKey}`])],
  ]);
  const ignored = ignoredFlags.map((/** @type {string} */ flag) => [`quorate --${flag}`, []]);
  return [...flags, ...ignored, ['quorate feature gates', featureNames]];
}

/**
 * @param {string} checkout
 * @returns {Promise<Row[]>}
 */
async function devRows(checkout) {
  const { devHelp, logsShown, parseDevArguments } = await load(checkout, 'cli/dev/options');
  const { commands } = await load(checkout, 'cli/dev/commands');
  const named = [...devHelp.matchAll(/^ {2}(--[\w-]+)(?: '(.*)')?$/gm)];
  const flags = named.filter(
    // An empty default cannot be passed.
    ([, flag, value]) => parseDevArguments(value === undefined ? [flag] : [flag, value || 'x']).kind === 'run',
  );
  const levels = logsShown.map((/** @type {string} */ level) => `--logs=${level}`);
  return [
    ['quorate dev', [...flags.map(([, flag]) => flag), ...levels]],
    ['quorate dev console', Object.keys(commands)],
  ];
}

/**
 * @param {string} checkout
 * @param {Command} quoratectl
 * @returns {Promise<Row[]>}
 */
async function variableRows(checkout, { flags = [] }) {
  const { readVariables } = await load(checkout, 'cli/ctl/environment');
  /** @param {string} variable */
  const isKnown = (variable) => {
    let hasWarned = false;
    readVariables({ [variable]: '' }, flags, new Set(), () => (hasWarned = true));
    return !hasWarned;
  };
  /** @type {Row[]} */
  const ofFlags = flags.map(({ name }) => [
    `quoratectl --${name}`,
    ['ETCDCTL_', 'QUORATECTL_'].map((prefix) => prefix + name.toUpperCase().replaceAll('-', '_')).filter(isKnown),
  ]);
  return [...ofFlags, ['other variables', variablesInCode(join(checkout, 'src', 'cli'))]];
}

/**
 * Variables that belong to no flag are read where they are needed.
 *
 * @param {string} folder
 * @returns {string[]}
 */
function variablesInCode(folder) {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => /(?<!\.test)\.ts$/.test(path))
    .flatMap((path) => readFileSync(join(folder, path), 'utf8').match(/^.*\bprocess\.env\b.*$/gm) ?? [])
    .flatMap((line) => line.match(/\b(ETCD|QUORATE)[A-Z]*(_[A-Z]+)+\b/g) ?? []);
}
