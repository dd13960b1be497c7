/** The commands of `quoratectl` that need no files and no other connections. They run in the browser. */
import './node-shims';
import { type Command, findCommand, runCommand } from '../../src/cli/command-tree';
import { roleCommand } from '../../src/cli/ctl/access/role';
import { userCommand } from '../../src/cli/ctl/access/user';
import { alarmCommand } from '../../src/cli/ctl/cluster/alarm';
import { endpointCommand } from '../../src/cli/ctl/cluster/endpoint';
import { memberCommand } from '../../src/cli/ctl/cluster/member';
import { locksCommand } from '../../src/cli/ctl/concurrency/locks';
import { lsCommand } from '../../src/cli/ctl/data/ls';
import { globalFlags } from '../../src/cli/ctl/global-flags';
import { groups } from '../../src/cli/ctl/groups';
import { compactionCommand } from '../../src/cli/ctl/kv/compaction';
import { delCommand } from '../../src/cli/ctl/kv/del';
import { getCommand } from '../../src/cli/ctl/kv/get';
import { putCommand } from '../../src/cli/ctl/kv/put';
import { txnCommand } from '../../src/cli/ctl/kv/txn';
import { leaseCommand } from '../../src/cli/ctl/lease/lease';
import { helpCommand } from '../../src/cli/help-command';
import { t } from '../app/texts';
import { ownEndpoint } from './connect';
import { running } from './node-shims';
import { setInput } from './stdin';

const commands: Command = {
  use: 'quoratectl',
  short: 'The quoratectl commands that are available in the browser.',
  helpLayout: { groups: Object.values(groups), footer: 'For other commands, use quoratectl in a shell.' },
  flags: globalFlags.map((flag) => (flag.name === 'endpoints' ? { ...flag, fallback: ownEndpoint } : flag)),
  commands: [
    getCommand,
    lsCommand,
    putCommand,
    delCommand,
    txnCommand,
    compactionCommand,
    leaseCommand,
    locksCommand,
    memberCommand,
    endpointCommand,
    alarmCommand,
    userCommand,
    roleCommand,
    helpCommand('quoratectl', groups.utility),
  ],
};

export { readScript } from './shell';

interface Terminal {
  /** The command's here-document, if it has one. */
  readonly input: string | undefined;
  readonly stopped: AbortSignal;
  print(text: string): void;
}

export const run = (words: readonly string[], { input, stopped, print }: Terminal): Promise<number> => {
  const { path, firstArg: stray } = findCommand(commands, words);
  if (path.length === 1 && stray !== undefined)
    throw new Error(
      t('The console does not offer "{name}". Use quoratectl in a shell, or type "help".', { name: stray }),
    );
  running.stopped = stopped;
  setInput(input);
  const decoder = new TextDecoder();
  const out = (text: string | Uint8Array) => print(typeof text === 'string' ? text : decoder.decode(text));
  return runCommand(commands, words, { out, err: out });
};
