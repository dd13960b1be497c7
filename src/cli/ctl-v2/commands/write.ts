/** Commands that write a value: `set` always writes, `mk` only creates, and `update` only overwrites. */
import { bool, int, text } from '../../flags.js';
import { createInOrder, setKey } from '../client/keys.js';
import type { Command } from '../command-line/command.js';
import { keyAction } from '../failure.js';
import { printEvent } from '../printing.js';
import { indexOf, keyOf, previousValueOf, readValue, ttlFlag, ttlOf } from './key-arguments.js';

const keyAndValue = '<key> <value>';

export const setCommand: Command = {
  name: 'set',
  about: 'set the value of a key',
  arguments: keyAndValue,
  details: `Set sets the value of a key.

   When <value> begins with '-', <value> is interpreted as a flag.
   Insert '--' for workaround:

   $ set -- <key> <value>`,
  flags: [ttlFlag, text('swap-with-value', 'previous value'), int('swap-with-index', 'previous index')],
  run: keyAction(async (session) => {
    const key = keyOf(session, 2);
    const value = await readValue(session);
    const prevValue = previousValueOf(session, 'swap-with-value');
    const conditions = { prevValue, prevIndex: indexOf(session, 'swap-with-index') };
    printEvent(session, await setKey(session, key, conditions, { value, ...ttlOf(session) }));
  }),
};

export const mkCommand: Command = {
  name: 'mk',
  about: 'make a new key with a given value',
  arguments: keyAndValue,
  flags: [bool('in-order', 'create in-order key under directory <key>'), ttlFlag],
  run: keyAction(async (session) => {
    const key = keyOf(session, 2);
    const form = { value: await readValue(session), ...ttlOf(session) };
    const created = session.isOn('in-order')
      ? createInOrder(session, key, form)
      : setKey(session, key, { prevExist: 'false' }, form);
    printEvent(session, await created);
  }),
};

export const updateCommand: Command = {
  name: 'update',
  about: 'update an existing key with a given value',
  arguments: keyAndValue,
  flags: [ttlFlag],
  run: keyAction(async (session) => {
    const key = keyOf(session, 2);
    const form = { value: await readValue(session), ...ttlOf(session) };
    printEvent(session, await setKey(session, key, { prevExist: 'true' }, form));
  }),
};
