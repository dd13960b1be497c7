// Proves: the blocks that ext4 reserves count as free only for the processes that Linux lets use them.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { mayUseReservedBlocks } from './free-space.js';

const uidMap = '         0          0 4294967295\n';
const user = { uid: 1000, gids: [0, 1000], status: 'Name:\tnode\nCapEff:\t0000000000000000\n', uidMap };
/** As in a container, which lacks CAP_SYS_RESOURCE. */
const root = { ...user, uid: 0, status: 'CapEff:\t00000000a80425fb\n' };

for (const [who, credentials, options, mayUse] of [
  ['root', root, 'rw', true],
  ['a user, even in the group root', user, 'rw', false],
  ['root of a user namespace', { ...root, uidMap: '0 1000 1\n' }, 'rw', false],
  ['the user that the mount names', user, 'rw,resuid=1000', true],
  ['the group that the mount names', user, 'rw,resgid=1000', true],
  ['root, if the mount names another user', root, 'rw,resuid=1000', false],
  ['a user with CAP_SYS_RESOURCE', { ...user, status: 'CapEff:\t0000000001000000\n' }, 'rw', true],
] as const)
  test(`${who} may ${mayUse ? '' : 'not '}use the reserved blocks`, () =>
    equal(mayUseReservedBlocks(credentials, options), mayUse));
