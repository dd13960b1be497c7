// Proves: the flags of the gateway are read as etcd reads them, and its help and errors look the same.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { type Command, type FlagValues, runCommand } from '../command-tree.js';
import { outcomeOf } from '../fixtures/outcome.js';
import { quorate } from './gateway.js';
import { readGatewaySettings } from './gateway-settings.js';

/** Runs the command line, but returns the flags instead of starting a gateway. */
async function read(...args: readonly string[]) {
  let flags: FlagValues | undefined;
  const kept = (command: Command): Command => ({
    ...command,
    ...(command.commands && { commands: command.commands.map(kept) }),
    ...(command.run && {
      async run(_: readonly string[], values: FlagValues) {
        flags = values;
        return 0;
      },
    }),
  });
  const outcome = await outcomeOf((output) => runCommand(kept(quorate), ['gateway', ...args], output));
  return { ...outcome, flags };
}

async function endpointsOf(...args: readonly string[]): Promise<unknown> {
  const { flags = new Map() } = await read('start', ...args);
  const settings = readGatewaySettings(flags);
  return settings.ok ? settings.value.endpoints.map(({ host, port }) => `${host} ${port}`) : settings.why;
}

test('endpoints are lists, which repeated flags continue', async () => {
  deepEqual(await endpointsOf(), ['127.0.0.1 2379']);
  deepEqual(await endpointsOf('--endpoints=a:1,https://b:2/', '--endpoints', '[::1]:3'), ['a 1', 'b 2', '::1 3']);
  equal(await endpointsOf('--endpoints=a:1', '--endpoints=b'), 'error parsing endpoint "b"');
  equal(await endpointsOf('--endpoints=a:http'), 'error parsing endpoint "a:http"');
  equal(await endpointsOf('--listen-addr=a'), 'failed to validate listen address: a');
});

test('help and errors', async () => {
  const help = await read();
  match(help.out, /^gateway related command\n\nUsage:\n {2}quorate gateway \[command\]\n/);
  const shortened = await read('st');
  deepEqual([shortened.code, shortened.flags], [1, undefined], 'names cannot be shortened');
  match(shortened.err, /^Error: unknown command "st" for "quorate gateway"\n/);
  const wrong = await read('start', '--retry-delay=5');
  const message = 'invalid argument "5" for "--retry-delay" flag: time: missing unit in duration "5"';
  equal(wrong.code, 1);
  equal(
    wrong.err.startsWith(`Error: ${message}\nUsage:`) && wrong.err.includes(`\n${message}\nHint: expected a duration`),
    true,
  );
  match(wrong.err, /--endpoints strings +comma separated etcd cluster endpoints \(default \[127\.0\.0\.1:2379\]\)\n/);
});
