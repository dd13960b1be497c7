/** `get` prints the value of a key, and `ls` the keys in a directory. */

import { bool } from '../../flags.js';
import { getKey, type KeyNode } from '../client/keys.js';
import type { Command } from '../command-line/command.js';
import { exitCode, Failure, keyAction } from '../failure.js';
import { printEvent, requireFormat } from '../printing.js';
import type { Session } from '../session.js';
import { keyOf } from './key-arguments.js';
import { limitArguments } from './only-arguments.js';

const sortFlag = bool('sort', 'returns result in sorted order');
const quorumFlag = { ...bool('quorum', 'require quorum for get request'), short: 'q' };

const read = (session: Session, key: string) =>
  getKey(session, key, {
    isSorted: session.isOn('sort'),
    isRecursive: session.isOn('recursive'),
    needsQuorum: session.isOn('quorum'),
  });

export const getCommand: Command = {
  name: 'get',
  about: 'retrieve the value of a key',
  arguments: '<key>',
  flags: [sortFlag, quorumFlag],
  run: keyAction(async (session) => {
    const event = await read(session, keyOf(session));
    if (event.node.dir) throw new Failure(`${event.node.key}: is a directory\n`, exitCode.badArguments);
    printEvent(session, event);
  }),
};

export const lsCommand: Command = {
  name: 'ls',
  about: 'retrieve a directory',
  arguments: '[key]',
  flags: [
    sortFlag,
    { ...bool('recursive', 'returns all key names recursively for the given path'), short: 'r' },
    bool('p', 'append slash (/) to directories'),
    quorumFlag,
  ],
  run: keyAction(async (session) => {
    limitArguments(session, 1);
    requireFormat(session);
    const event = await read(session, session.args[0] ?? '/');
    if (session.format !== 'simple') return printEvent(session, event);
    if (!event.node.dir) session.print(event.node.key);
    for (const name of namesBelow(event.node, session.isOn('p'))) session.print(name);
  }),
};

function* namesBelow({ nodes }: KeyNode, marksDirectories: boolean): Iterable<string> {
  for (const node of nodes ?? []) {
    yield node.dir && marksDirectories ? `${node.key}/` : node.key;
    yield* namesBelow(node, marksDirectories);
  }
}
