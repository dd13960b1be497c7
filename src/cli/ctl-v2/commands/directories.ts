/** Commands that create directories or update their TTL. */
import { setKey } from '../client/keys.js';
import type { Command } from '../command-line/command.js';
import { keyAction } from '../failure.js';
import { printDirectory } from '../printing.js';
import { keyOf, ttlFlag, ttlOf } from './key-arguments.js';

/** Builds a directory command. `prevExist` requires the directory to exist, or not to exist. */
const directoryCommand = (name: string, about: string, prevExist?: 'true' | 'false'): Command => ({
  name,
  about,
  arguments: '<key>',
  flags: [ttlFlag],
  run: keyAction(async (session) => {
    const key = keyOf(session);
    printDirectory(session, await setKey(session, key, { dir: 'true', prevExist }, ttlOf(session)));
  }),
});

export const mkdirCommand = directoryCommand('mkdir', 'make a new directory', 'false');
export const setdirCommand = directoryCommand('setdir', 'create a new directory or update an existing directory TTL');
export const updatedirCommand: Command = {
  ...directoryCommand('updatedir', 'update an existing directory', 'true'),
  // The command takes no value, but etcdctl's help lists one.
  arguments: '<key> <value>',
};
