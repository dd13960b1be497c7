/** `watch` prints changes, and `exec-watch` runs a program for each. Both exit with 0 when interrupted. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { childDescriptors, spawnErrorText } from '../../ctl/child.js';
import { bool, int } from '../../flags.js';
import { type KeyEvent, watchKey } from '../client/keys.js';
import type { Command } from '../command-line/command.js';
import { badArguments, exitCode, Failure, keyAction } from '../failure.js';
import { printEvent } from '../printing.js';
import type { Session } from '../session.js';
import { keyOf } from './key-arguments.js';

const afterFlag = int('after-index', 'watch after the given index');

async function* watchEvents(session: Session, key: string): AsyncGenerator<KeyEvent, void, undefined> {
  process.once('SIGINT', () => process.exit(0));
  yield* watchKey(session, key, { afterIndex: session.number('after-index'), isRecursive: session.isOn('recursive') });
}

export const watchCommand: Command = {
  name: 'watch',
  about: 'watch a key for changes',
  arguments: '<key>',
  flags: [
    { ...bool('forever', 'forever watch a key until CTRL+C'), short: 'f' },
    afterFlag,
    { ...bool('recursive', 'returns all values for key and child keys'), short: 'r' },
  ],
  run: keyAction(async (session) => {
    for await (const event of watchEvents(session, keyOf(session))) {
      if (event.node.dir) continue;
      if (session.isOn('recursive')) session.print(`[${event.action}] ${event.node.key}`);
      printEvent(session, event);
      if (!session.isOn('forever')) return;
    }
  }),
};

export const execWatchCommand: Command = {
  name: 'exec-watch',
  about: 'watch a key for changes and exec an executable',
  arguments: '<key> <command> [args...]',
  flags: [afterFlag, { ...bool('recursive', 'watch all values for key and child keys'), short: 'r' }],
  keepsSeparator: true,
  run: keyAction(async (session) => {
    const { key, program } = keyAndProgram(session.args);
    for await (const event of watchEvents(session, key)) {
      if (event.node.dir) session.output.err(`Ignored dir ${event.node.key} change\n`);
      else await spawnForEvent(program, event);
    }
  }),
};

/** Parses `<key> -- <program...>`, or `<program...> <key>` if there is no `--`. */
function keyAndProgram(args: readonly string[]) {
  if (args.length < 2) throw badArguments('key and command to exec required');
  const hasSeparator = args.indexOf('--', 1) > 0;
  if (hasSeparator && args[1] !== '--') throw badArguments('exec-watch takes one key before --');
  const key = (hasSeparator ? args[0] : args.at(-1)) as string;
  const program = hasSeparator ? args.slice(2) : args.slice(0, -1);
  if (program.length === 0) throw badArguments('key and command to exec required');
  return { key, program };
}

/** Starts the program for an event, without waiting for it to exit. */
async function spawnForEvent([program = '', ...args]: readonly string[], { action, node }: KeyEvent): Promise<void> {
  const env = {
    ...process.env,
    ETCD_WATCH_ACTION: action,
    ETCD_WATCH_MODIFIED_INDEX: String(node.modifiedIndex),
    ETCD_WATCH_KEY: node.key,
    ETCD_WATCH_VALUE: node.value,
  };
  try {
    await once(spawn(program, args, { env, stdio: childDescriptors() }), 'spawn');
  } catch (cause) {
    throw new Failure(spawnErrorText(program, cause as NodeJS.ErrnoException), exitCode.badArguments);
  }
}
