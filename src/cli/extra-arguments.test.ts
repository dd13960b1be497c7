// Proves: no command of any program ignores an argument. Each rejects one too many before it connects or opens a file.
import { deepEqual, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { nameOf } from './command-help.js';
import { type Command, runCommand } from './command-tree.js';
import { quoratectl } from './ctl/quoratectl.js';
import { isGroup } from './ctl-v2/command-line/command.js';
import { program, run } from './ctl-v2/quoratectl-v2.js';
import { parseDevArguments } from './dev/options.js';
import { quorate as withDiscovery } from './discovery/discovery.js';
import { type Outcome, outcomeOf } from './fixtures/outcome.js';
import { withGrpcProxy } from './grpc-proxy/grpc-proxy.js';
import { quorate as withGateway } from './tcp-gateway/gateway.js';
import { quorateutl } from './utl/quorateutl.js';

/** These take a list, or pass their arguments on to another program or command. */
const takesAnyNumber =
  /^(help|lock|exec-watch|queue (retry|remove)|config (get|set|reset)|quoratectl snapshot (restore|status))$/;
/** Nothing listens here, so a command that goes on fails in another way. */
const nowhere = 'unix://missing-socket:1';

const isRejection = ({ code, out, err }: Outcome): boolean =>
  code !== 0 && out === '' && /arg|takes|requires|needs|expects|provide|exactly/i.test(err.split('\n', 1).join());

function* leaves(command: Command, names: readonly string[]): Iterable<readonly [Command, readonly string[]]> {
  if (command.run !== undefined) yield [command, names];
  for (const each of command.commands ?? []) yield* leaves(each, [...names, nameOf(each)]);
}

/** The number of arguments in a usage line, such as 2 for `get [options] <key> [range_end]`. */
const countIn = (usage: string): number =>
  usage.replace(/ (--|\(|\[--).*|\[options\]/g, '').match(/<[^>]+>|\[[^\]]+\]/g)?.length ?? 0;

test('every command rejects more arguments than its usage line has', async () => {
  const ignoring: string[] = [];
  let count = 0;
  for (const root of [quoratectl, quorateutl, withDiscovery, withGateway, withGrpcProxy])
    for (const [command, names] of leaves(root, [])) {
      const name = [root.use, ...names].join(' ');
      if (takesAnyNumber.test(name) || takesAnyNumber.test(names.join(' '))) continue;
      const connection =
        root === quoratectl ? [`--endpoints=${nowhere}`, '--command-timeout=1ms', '--dial-timeout=1ms'] : [];
      const args = Array.from({ length: countIn(command.use) + 1 }, (_, at) =>
        names.includes('role') && at === 1 ? 'read' : '1',
      );
      const outcome = await outcomeOf((output) => runCommand(root, [...names, ...connection, ...args], output));
      if (!isRejection(outcome)) ignoring.push(`${name}: ${outcome.err.slice(0, 80)}`);
      count++;
    }
  deepEqual(ignoring, []);
  ok(count > 80);
});

test('so does every command of v2', async () => {
  const ignoring: string[] = [];
  for (const top of program.commands)
    for (const command of isGroup(top) ? top.commands : [top]) {
      if (takesAnyNumber.test(command.name)) continue;
      const names = isGroup(top) ? [top.name, command.name] : [command.name];
      const flags = command.flags.flatMap(
        ({ name }) => ({ roles: '--roles=r', path: '--path=/', read: '--read' })[name] ?? [],
      );
      const args = Array.from({ length: countIn(command.arguments) + 1 }, () => '1');
      const outcome = await outcomeOf((output) => run([`--endpoints=${nowhere}`, ...names, ...flags, ...args], output));
      if (!isRejection(outcome)) ignoring.push(`${names.join(' ')}: ${outcome.err.slice(0, 80)}`);
    }
  deepEqual(ignoring, []);
});

test('a flag that would have no effect is rejected', async () => {
  for (const [line, error] of [
    ['member add m --peer-urls=http://a:1 --peer-urls=http://b:1', /--peer-urls is repeated/],
    ['diff 1 --prefix=a --prefix=b', /--prefix is repeated/],
    ['watch -i --prefix', /belongs on each line/],
    ['user add a --no-password --new-user-password=x', /either/],
    ['get a --password=x', /needs --user/],
    ['migrate check --password-file=x', /needs --user/],
    [
      'get a --insecure-transport=false --endpoints=http://127.0.0.1:1 --password=x',
      /^Warning: http:\S+ is not encrypted/,
    ],
    ['get a --user=a:b --auth-jwt-token=x', /either/],
    ['role grant-permission r read  z', /takes no endkey/],
  ] as const) {
    const argv = [...line.split(' '), `--endpoints=${nowhere}`];
    match((await outcomeOf((output) => runCommand(quoratectl, argv, output))).err, error);
  }
  for (const argv of [
    ['set', 'k', 'v', '--swap-with-value='],
    ['rm', 'k', '--with-value='],
  ])
    match((await outcomeOf((output) => run([`--endpoints=${nowhere}`, ...argv], output))).err, /value is empty/);
});

test('an empty --data-dir never names the working directory', async () => {
  for (const [command, names] of leaves(quorateutl, [])) {
    if (!/^(defrag|migrate|revert|verify|wal .*)$/.test(names.join(' '))) continue;
    const versions = command.flags.filter(({ name }) => name.endsWith('-version')).map(({ name }) => `--${name}=3.6`);
    const { code, err } = await outcomeOf((output) =>
      runCommand(quorateutl, [...names, ...versions, '--data-dir='], output),
    );
    ok(code !== 0 && /--data-dir/.test(err.split('\n', 1).join()), `${names}: ${err}`);
  }
  deepEqual(parseDevArguments(['--data-dir=']).kind, 'invalid');
});
