// @ts-check
/** Checks the command lines in the manual against the programs' own tables. Values are often placeholders, so only names count. */
import { findCommand, flagsOf } from '../../dist/cli/command-tree.js';
import { quoratectl } from '../../dist/cli/ctl/quoratectl.js';
import { program } from '../../dist/cli/ctl-v2/quoratectl-v2.js';
import { devHelp } from '../../dist/cli/dev/options.js';
import { quorate as withDiscovery } from '../../dist/cli/discovery/discovery.js';
import { withGrpcProxy } from '../../dist/cli/grpc-proxy/grpc-proxy.js';
import { oldFlags } from '../../dist/cli/server/options/old-options.js';
import { options } from '../../dist/cli/server/options.js';
import { quorate as withGateway } from '../../dist/cli/tcp-gateway/gateway.js';
import { quorateutl } from '../../dist/cli/utl/quorateutl.js';
import { commandsIn } from './code-blocks.js';

/** @import { Command, CommandFlag } from '../../dist/cli/command-tree.js' */

/** @type {(command: { name: string, arguments?: string, flags?: readonly CommandFlag[], commands?: readonly object[] }) => Command} */
const fromV2 = ({ name, arguments: args = '', flags = [], commands }) => ({
  use: `${name} ${args}`.trim(),
  short: '',
  flags,
  ...(commands && { commands: /** @type {(typeof program)[]} */ (commands).map(fromV2) }),
});

/** @type {(name: string, isBoolean: boolean) => CommandFlag} */
const flag = (name, isBoolean) => ({ name, type: isBoolean ? 'bool' : 'string', fallback: '', help: '' });

/** @type {Command} */
const dev = {
  use: 'dev',
  short: '',
  flags: [...devHelp.matchAll(/^ {2}--([\w-]+)(?: '(.*)')?$/gm)].map(([, name = '', fallback]) => ({
    ...flag(name, fallback === undefined),
    fallback: fallback ?? '',
  })),
};

/** Every command tree, in one form. `quorate` has only its subcommands here. */
export const programs = {
  quoratectl,
  quorateutl,
  v2: fromV2(program),
  quorate: {
    ...withGateway,
    commands: [dev, ...[withDiscovery, withGateway, withGrpcProxy].flatMap(({ commands = [] }) => commands)],
  },
};

/** @type {Command} */
const server = {
  use: 'quorate',
  short: '',
  commands: [],
  flags: [
    ...[...Object.values(options), ...oldFlags.values()].map((each) =>
      flag(each.flag ?? '', each.type.boolean === true),
    ),
    flag('config-file', false),
    flag('check-config', true),
    flag('version', true),
  ],
};

const placeholder = /^(\.\.\.|…|[A-Z_]+|\$.*|[[<].*)$/;

/** @type {(tree: Command, args: string[]) => string | undefined} */
function faultIn(tree, args) {
  const { path, words, firstArg: stray } = findCommand(tree, args);
  const { commands, run } = path.at(-1) ?? tree;
  if (commands && !run && stray !== undefined && !placeholder.test(stray)) return `no command ${stray}`;
  const flags = flagsOf(path);
  for (let at = 0; at < words.length && words[at] !== '--'; at++) {
    const [, long, letter, value] = /^(?:--([^=]+)|-([a-zA-Z]))(.+)?$/s.exec(words[at] ?? '') ?? [];
    if (long === undefined && letter === undefined) continue;
    const found = flags.find(({ name, short }) => (long === undefined ? (short ?? name) === letter : name === long));
    if (found === undefined) return `no flag ${long ?? letter}`;
    if (found.type !== 'bool' && value === undefined) at++;
  }
  return undefined;
}

/** @type {(args: string[]) => string | undefined} */
function serverFault(args) {
  if (!/^[a-z]/.test(args[0] ?? '')) return faultIn(server, args);
  const passedOn = args[0] === 'dev' && args.includes('--') ? args.slice(args.indexOf('--') + 1) : [];
  return faultIn(programs.quorate, args) ?? faultIn(server, passedOn);
}

/**
 * Drops what precedes the program, such as `until`, `node`, variables and `docker exec NAME`.
 *
 * @type {(words: string[]) => string[]}
 */
function fromProgram(words) {
  const [first = '', second] = words;
  if (first === 'npm' && second === 'start') return ['quorate', ...words.slice(3)];
  if (/^(until|while|if|then|do|!|sudo|exec|time|node|npx|\w+=.*)$/s.test(first)) return fromProgram(words.slice(1));
  if (!/^(docker|kubectl)$/.test(first) || !words.includes('exec')) return words;
  return words.slice(words.findIndex((word) => /^(quorate|etcd)[cu]tl$/.test(word)));
}

/**
 * What is wrong with the calls of our programs in a script. `etcdctl` and `etcdutl` count as ours.
 *
 * @type {(script: string, isV2?: boolean) => string[]}
 */
export function commandFaults(script, isV2 = /ETCDCTL_API=2/.test(script)) {
  return commandsIn(script).flatMap((words) => {
    const [path = '', ...args] = fromProgram(words);
    const name = /^(?:\$|.*bin\/|\.\/)?(quorate|(?:quorate|etcd)[cu]tl)(?:\.js)?$/.exec(path)?.[1];
    if (name === undefined) return [];
    const tree = name.endsWith('utl') ? quorateutl : isV2 ? programs.v2 : quoratectl;
    const fault = name === 'quorate' ? serverFault(args) : faultIn(tree, args);
    return fault === undefined ? [] : [`${[name, ...args].join(' ')}: ${fault}`];
  });
}
