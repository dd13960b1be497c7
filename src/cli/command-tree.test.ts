// Proves: commands are found, flags read and help worded as in cobra.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { type Command, type CommandFlag, runCommand } from './command-tree.js';
import { outcomeOf } from './fixtures/outcome.js';

const flag = (name: string, type: CommandFlag['type'], short?: string): CommandFlag => ({
  name,
  type,
  fallback: type === 'bool' ? 'false' : '',
  help: `the ${name}`,
  ...(short !== undefined && { short }),
});

let ran: unknown;
const leaf = (use: string, flags: readonly CommandFlag[] = [], more: Partial<Command> = {}): Command => ({
  use,
  short: `does ${use}`,
  flags,
  async run(args, values, _output, { given }) {
    ran = [use, args, Object.fromEntries([...values].filter(([name]) => given.has(name)))];
    return 0;
  },
  ...more,
});

const root: Command = {
  use: 'tool',
  short: 'A tool.',
  helpLayout: { groups: ['First'], footer: 'The end.' },
  flags: [{ ...flag('format', 'string', 'w'), hidden: true }, flag('verbose', 'bool', 'v'), flag('hosts', 'strings')],
  commands: [
    leaf('put', [flag('number', 'int'), flag('size', 'uint'), flag('wait', 'duration')], { group: 'First' }),
    leaf('purge', [], { group: 'First', isExtension: true }),
    { use: 'list <what>', short: 'lists', flags: [], commands: [leaf('all'), leaf('any')] },
  ],
};

async function run(...argv: string[]) {
  ran = undefined;
  const outcome = await outcomeOf((output) => runCommand(root, argv, output));
  return { ...outcome, ran };
}

test('flags stand anywhere, and several letters may share a dash', async () => {
  deepEqual((await run('--verbose', 'pu', '-vw', 'json', 'a', '--number=0x10', 'b')).ran, [
    'put',
    ['a', 'b'],
    { verbose: 'true', format: 'json', number: '16' },
  ]);
  deepEqual((await run('put', '--size', '0x10')).ran, ['put', [], { size: '16' }]);
  deepEqual((await run('--hosts', 'a,b', 'put', '--hosts=c', '--', '-x')).ran, ['put', ['-x'], { hosts: 'a,b,c' }]);
});

test("an abbreviation never means a command that etcd's tool does not have", async () => {
  equal(((await run('p')).ran as string[])[0], 'put');
  equal(((await run('purge')).ran as string[])[0], 'purge');
  match((await run('list', 'a')).err, /^Error: unknown command .* for "tool list"/);
});

test('errors say what is wrong', async () => {
  const first = async (...argv: string[]) => (await run(...argv)).err.split('\n', 1)[0];
  equal(await first('putt'), 'Error: unknown command "putt" for "tool"');
  match((await run('putt')).err, /\n\nDid you mean this\?\n\tput\n\nRun 'tool --help' for usage.\n$/);
  equal(await first('put', '-vx'), "Error: unknown shorthand flag: 'x' in -x");
  equal(await first('put', '-w'), "Error: flag needs an argument: 'w' in -w");
  const badDuration = 'Error: invalid argument "5" for "--wait" flag: time: missing unit in duration "5"';
  equal(await first('put', '--wait', '5'), badDuration);
  const badNumber = 'Error: invalid argument "x" for "--number" flag: strconv.ParseInt: parsing "x": invalid syntax';
  equal(await first('put', '--number', 'x'), badNumber);
});

test('help leaves out what is hidden', async () => {
  const { out } = await run('--help');
  match(out, /^A tool.\n\nUsage:\n {2}tool \[command\]\n\nFirst\n {2}purge/);
  match(out, /\n\nFlags:\n {6}--hosts strings {3}the hosts\n {2}-v, --verbose {9}the verbose\n/);
  match(out, /\nThe end.\n$/);
});
