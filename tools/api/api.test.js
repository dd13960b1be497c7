// Proves: everything in the snapshot of the public API is still offered. Additions pass; `node tools/api.js` records them.
import { deepEqual, ok } from 'node:assert/strict';
import { after, test } from 'node:test';
import { root } from '../run.js';
import { programsOf, routesOf } from './programs.js';
import { missing, readSnapshot } from './snapshot.js';
import { Declarations } from './types.js';

const declarations = new Declarations(root);
after(() => declarations.close());
const inTypes = (path) => declarations.at(path);

function assertKept(name, lookup) {
  const snapshot = readSnapshot(name);
  ok(snapshot.size > 100, `api/${name}.txt has lost its entries`);
  const removed = missing(snapshot, lookup);
  ok(
    removed.length === 0,
    `these are public. Keep them, or delete them from api/ and give an upgrade step:\n${removed.join('\n')}`,
  );
}

test('no export, type or member was removed', () => assertKept('types', inTypes));

test('no program, command, flag or variable was removed', async () => {
  const programs = await programsOf(root);
  assertKept('programs', (owner) => programs.get(owner));
});

test('no route was removed', async () => {
  const routes = await routesOf(root);
  assertKept('routes', (owner) => routes.get(owner));
});

test('a missing export, value, option, parameter or alternative is noticed', () => {
  const wanted = new Map([
    ['quorate Gone', new Set()],
    ['quorate/client typeof Auth', new Set()],
    ['quorate typeof startMember', new Set(['(0)', '(1)'])],
    ['quorate typeof startMember(0)', new Set(['.dir', '.gone'])],
    ['quorate typeof startMember()<0>.gone', new Set()],
    ['quorate EmbedOptions.initialClusterState', new Set(["'new'", "'gone'"])],
  ]);
  deepEqual(missing(wanted, inTypes), [
    'quorate Gone',
    'quorate/client typeof Auth',
    'quorate typeof startMember: (1)',
    'quorate typeof startMember(0): .gone',
    'quorate typeof startMember()<0>.gone',
    "quorate EmbedOptions.initialClusterState: 'gone'",
  ]);
});
