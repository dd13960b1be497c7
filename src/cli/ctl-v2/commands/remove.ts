/** `rm` and `rmdir`. */
import { bool, int, text } from '../../flags.js';
import { deleteKey } from '../client/keys.js';
import type { Parameters } from '../client/url-text.js';
import type { Command } from '../command-line/command.js';
import { keyAction } from '../failure.js';
import { printDirectory, printEvent } from '../printing.js';
import type { Session } from '../session.js';
import { indexOf, keyOf, previousValueOf } from './key-arguments.js';

async function remove(session: Session, parameters: Parameters): Promise<void> {
  const event = await deleteKey(session, keyOf(session), parameters);
  if (event.node.dir) printDirectory(session, event);
  else printEvent(session, event);
}

const boolParameter = (session: Session, flag: string) => (session.isOn(flag) ? 'true' : undefined);

export const rmCommand: Command = {
  name: 'rm',
  about: 'remove a key or a directory',
  arguments: '<key>',
  flags: [
    bool('dir', 'removes the key if it is an empty directory or a key-value pair'),
    { ...bool('recursive', 'removes the key and all child keys(if it is a directory)'), short: 'r' },
    text('with-value', 'previous value'),
    int('with-index', 'previous index'),
  ],
  run: keyAction((session) =>
    remove(session, {
      dir: boolParameter(session, 'dir'),
      recursive: boolParameter(session, 'recursive'),
      prevValue: previousValueOf(session, 'with-value'),
      prevIndex: indexOf(session, 'with-index'),
    }),
  ),
};

export const rmdirCommand: Command = {
  name: 'rmdir',
  about: 'removes the key if it is an empty directory or a key-value pair',
  arguments: '<key>',
  flags: [],
  run: keyAction((session) => remove(session, { dir: 'true' })),
};
