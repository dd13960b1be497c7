// Proves: a typing error leads to the name that was meant, and an unrelated word to none.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { closestName } from './closest-name.js';

const names = ['listen-client-urls', 'listen-peer-urls', 'name', 'data-dir', 'wal-dir', 'LeaseCheckpoint'];

const cases: readonly (readonly [string, string | undefined])[] = [
  ['listen-client-url', 'listen-client-urls'],
  ['listne-client-urls', 'listen-client-urls'],
  ['listenPeerUrls', 'listen-peer-urls'],
  ['LISTEN_PEER_URL', 'listen-peer-urls'],
  ['nmae', 'name'],
  ['leasecheckpoint', 'LeaseCheckpoint'],
  ['LeaseCheckPiont', 'LeaseCheckpoint'],
  ['datadir', 'data-dir'],
  ['bogus', undefined],
  ['x', undefined],
  ['', undefined],
];

for (const [typed, meant] of cases) test(`"${typed}" means ${meant}`, () => equal(closestName(typed, names), meant));
