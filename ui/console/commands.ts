/** The table of `quoratectl`'s commands, as it is in the browser. `limits.ts` lists the differences. */
import './node-shims';
import { type ParsedFlags, readFlags } from '../../src/cli/command-flags';
import { nameOf } from '../../src/cli/command-help';
import { type Command, findCommand, flagsOf, type Output, runCommand } from '../../src/cli/command-tree';
import { authCommand } from '../../src/cli/ctl/access/auth';
import { roleCommand } from '../../src/cli/ctl/access/role';
import { userCommand } from '../../src/cli/ctl/access/user';
import { clientsCommand } from '../../src/cli/ctl/clients/clients';
import { alarmCommand } from '../../src/cli/ctl/cluster/alarm';
import { defragCommand } from '../../src/cli/ctl/cluster/defrag';
import { downgradeCommand } from '../../src/cli/ctl/cluster/downgrade';
import { endpointCommand } from '../../src/cli/ctl/cluster/endpoint';
import { memberCommand } from '../../src/cli/ctl/cluster/member';
import { moveLeaderCommand } from '../../src/cli/ctl/cluster/move-leader';
import { locksCommand } from '../../src/cli/ctl/concurrency/locks';
import { queueCommand } from '../../src/cli/ctl/concurrency/queue';
import { servicesCommand } from '../../src/cli/ctl/concurrency/services';
import { configCommand } from '../../src/cli/ctl/config/config';
import { copyCommand, moveCommand } from '../../src/cli/ctl/data/copy';
import { diffCommand } from '../../src/cli/ctl/data/diff';
import { duCommand } from '../../src/cli/ctl/data/du';
import { exportCommand } from '../../src/cli/ctl/data/export';
import { historyCommand } from '../../src/cli/ctl/data/history';
import { lsCommand } from '../../src/cli/ctl/data/ls';
import { globalFlags, optionsCommand } from '../../src/cli/ctl/global-flags';
import { groups } from '../../src/cli/ctl/groups';
import { compactionCommand } from '../../src/cli/ctl/kv/compaction';
import { delCommand } from '../../src/cli/ctl/kv/del';
import { getCommand } from '../../src/cli/ctl/kv/get';
import { putCommand } from '../../src/cli/ctl/kv/put';
import { txnCommand } from '../../src/cli/ctl/kv/txn';
import { leaseCommand } from '../../src/cli/ctl/lease/lease';
import { undoCommand } from '../../src/cli/ctl/undo/undo';
import { helpCommand } from '../../src/cli/help-command';
import { versionCommand } from '../../src/cli/version-command';
import { ownEndpoint } from './connect';
import { running } from './interruption';
import { ignoredFlags, reasons, shellCommands, shellFlags } from './limits';
import { needsShell, Rejection } from './rejections';

const shellGroup = 'Commands that need a shell:';

/** The commands below `parent` that the console only names. They keep their place, so that abbreviations do too. */
const shellCommandsOf = (parent: string): Command[] =>
  Object.entries(shellCommands)
    .filter(([name]) => name.replace(/\S+$/, '') === parent)
    .map(([name, { reason, isExtension = false }]) => ({
      use: name.slice(parent.length),
      short: `Needs a shell, because ${reasons[reason]}`,
      group: shellGroup,
      isExtension,
      flags: [],
    }));

export const commands: Command = {
  use: 'quoratectl',
  short: 'The quoratectl commands that are available in the browser.',
  helpLayout: {
    groups: [...Object.values(groups), shellGroup],
    footer: 'Use "quoratectl options" for a list of global command-line options (applies to all commands).',
  },
  flags: globalFlags.map((flag) => (flag.name === 'endpoints' ? { ...flag, fallback: ownEndpoint } : flag)),
  commands: [
    getCommand,
    putCommand,
    delCommand,
    txnCommand,
    compactionCommand,
    alarmCommand,
    defragCommand,
    endpointCommand,
    moveLeaderCommand,
    versionCommand('quoratectl', groups.utility),
    leaseCommand,
    { ...memberCommand, commands: [...(memberCommand.commands ?? []), ...shellCommandsOf('member ')] },
    authCommand,
    userCommand,
    roleCommand,
    downgradeCommand,
    lsCommand,
    copyCommand,
    moveCommand,
    locksCommand,
    servicesCommand,
    queueCommand,
    exportCommand,
    historyCommand,
    diffCommand,
    undoCommand,
    configCommand,
    clientsCommand,
    duCommand,
    optionsCommand,
    helpCommand('quoratectl', groups.utility),
    ...shellCommandsOf(''),
  ],
};

/** Resolves to the exit code. Throws a `Rejection` if the command line cannot do here what it does in a shell. */
export function run(argv: readonly string[], output: Output): Promise<number> {
  const { path, words } = findCommand(commands, argv);
  running.name = path.slice(1).map(nameOf).join(' ');
  const reason = shellCommands[running.name]?.reason;
  if (reason !== undefined) throw needsShell(running.name, reason);
  const flags = readFlags(words, flagsOf(path));
  if (typeof flags !== 'string') checkFlags(flags, output);
  return runCommand(commands, argv, output);
}

function checkFlags({ given, values }: ParsedFlags, output: Output): void {
  for (const name of given) {
    const reason = shellFlags[name];
    const isOff = (name === 'cluster' || name === 'stream') && values.get(name) === 'false';
    if (reason !== undefined && !isOff) throw needsShell(`--${name}`, reason);
  }
  if (values.get('endpoints')?.replace(/^https?:\/\/|\/$/g, '') !== ownEndpoint)
    throw new Rejection(`the console can only connect to ${ownEndpoint}`);
  for (const name of ignoredFlags.filter((each) => given.has(each)))
    output.err(`Warning: --${name} is ignored, because the browser makes the connection.\n`);
}
