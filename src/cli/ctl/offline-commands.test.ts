// Proves: a command that `quoratectl` forwards takes every flag that it has in `quorateutl`, so that advice can be followed.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { findCommand } from '../command-tree.js';
import { quorateutl } from '../utl/quorateutl.js';
import { offlineFlags } from './offline-commands.js';
import { forUtility } from './quoratectl.js';

test('every flag is forwarded', () => {
  for (const command of offlineFlags.keys()) {
    const names = command.split(' ');
    const { flags = [] } = findCommand(quorateutl, names).path.at(-1) ?? {};
    const words = flags.map(({ name, type }) => `--${name}=${type === 'bool' ? 'true' : '1'}`);
    deepEqual(forUtility([...names, ...words])?.toSorted(), [...names, ...words, '--'].sort(), command);
  }
});
