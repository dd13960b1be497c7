// Proves: the commands for the v2 API work on a member, in every format, and fail with the exit codes that scripts know. The
// suite `tests/differential/ctl-v2` compares every text with etcdctl.
import { deepEqual, equal, match } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { type EmbeddedMember, startMember } from '../../host/embed.js';
import { outcomeOf } from '../fixtures/outcome.js';
import { endpointsAfterSync } from './connect.js';
import { run as runCtl } from './quoratectl-v2.js';

const binary = fileURLToPath(new URL('../../../bin/quoratectl.js', import.meta.url));
let member: EmbeddedMember;

before(async () => {
  member = await startMember({ member: { servesV2: true } });
});

after(() => member[Symbol.asyncDispose]());

/** A busy machine may need more than the usual two seconds. */
const flags = () => [`--endpoints=${member.clientUrl}`, '--timeout=5m', '--total-timeout=5m'];
const run = (...argv: string[]) => outcomeOf((output) => runCtl([...flags(), ...argv], output));
const out = async (...argv: string[]) => (await run(...argv)).out;

test('a key in each format', async () => {
  equal(await out('set', 'app/colour', 'blue'), 'blue\n');
  equal(await out('get', 'app/colour'), 'blue\n');
  equal(
    await out('-o', 'extended', 'get', 'app/colour'),
    'Key: /app/colour\nCreated-Index: 4\nModified-Index: 4\nTTL: 0\nIndex: 4\n\nblue\n',
  );
  equal(
    await out('-o', 'json', 'set', 'app/colour', '<red>'),
    '{"action":"set","node":{"key":"/app/colour","value":"\\u003cred\\u003e","nodes":null,"createdIndex":5,"modifiedIndex":5},' +
      '"prevNode":{"key":"/app/colour","value":"blue","nodes":null,"createdIndex":4,"modifiedIndex":4}}\n',
  );
  equal(await out('ls', '/', '-r', '-p'), '/app/\n/app/colour\n');
  equal(await out('watch', 'app', '-r', '--after-index', '3'), '[set] /app/colour\nblue\n');
  equal(await out('rm', 'app/colour'), 'PrevNode.Value: <red>\n');
});

test('failures have their exit codes', async () => {
  const codes = async (...lines: string[]) =>
    Promise.all(lines.map(async (line) => (await run(...line.split(' '))).code));
  const lines = ['get', 'get none', 'get app', 'nothing', 'set --ttl x a b', '--endpoints=http://127.0.0.1:1 ls'];
  deepEqual(await codes(...lines), [1, 4, 1, 3, 1, 2]);
  equal((await run('get', 'none')).err, 'Error:  100: Key not found (/none) [6]\n');
  const { err } = await run('backup', '--data-dir=none', '--backup-dir=copy');
  match(err, /none is not a data directory of etcd 3.5 or older. .*"quoratectl snapshot save FILE"/);
});

test('members, users and roles', async () => {
  match(await out('member', 'list'), /^[0-9a-f]+: name=default peerURLs=.* clientURLs=http.* isLeader=true\n$/);
  match(await out('cluster-health'), /^member .* is healthy: got healthy result from http.*\ncluster is healthy\n$/);
  equal(await out('user', 'add', 'ada:secret'), 'User ada created\n');
  equal(await out('role', 'add', 'reader'), 'Role reader created\n');
  equal(await out('role', 'grant', 'reader', '--path', '/app/*', '--read'), 'Role reader updated\n');
  equal(await out('user', 'grant', 'ada', '--roles', 'reader'), 'User ada updated\n');
  equal(await out('user', 'get', 'ada'), 'User: ada\nRoles:  reader\n');
  equal(await out('role', 'get', 'reader'), 'Role: reader\nKV Read:\n\t/app/*\nKV Write:\n');
});

test('input that would reach something else, or have no effect, is rejected before any change', async () => {
  await run('set', 'kept', '1');
  await run('role', 'add', 'kept');
  await run('user', 'add', 'kept:secret');
  const state = async () => [
    await out('-o', 'json', 'get', 'kept'),
    await out('role', 'list'),
    await out('user', 'list'),
  ];
  const before = await state();
  for (const [line, error] of [
    ['rm ../auth/roles/kept', /above the root/],
    ['user remove ../roles/kept', /a name cannot/],
    ['role remove ../../keys/kept', /a name cannot/],
    ['set kept 2 --ttl -5', /negative/],
    ['-o yaml set kept 2', /Unsupported output format/],
    ['-o yaml get kept', /Unsupported output format/],
    ['-o yaml ls', /Unsupported output format/],
    ['user add kept:', /already exists/],
    ['user grant kept --roles kept,reader', /repeat --roles/],
    ['exec-watch a b -- true', /one key/],
  ] as const) {
    const { code, err } = await run(...line.split(' '));
    match(err, error, line);
    equal(code, 1, line);
  }
  deepEqual(await state(), before);
  match((await run('user', 'add', 'kept:other')).err, /already existed/);
  await run('role', 'add', 'a,b');
  equal(await out('user', 'grant', 'kept', '--roles', 'a,b'), 'User kept updated\n');
});

test('TLS is not dropped silently', async () => {
  match((await run('--ca-file=none', 'ls')).err, /^Warning: http:\S+ is not encrypted, despite --ca-file/);
  deepEqual(endpointsAfterSync(['https://a'], ['http://b', 'https://b']), ['https://b']);
  deepEqual(endpointsAfterSync(['https://a'], ['http://b']), ['https://a']);
  deepEqual(endpointsAfterSync(['http://a'], ['http://b', 'https://b']), ['http://b', 'https://b']);
});

test('a server without the v2 API', async () => {
  await using other = await startMember();
  const { code, err } = await run(`--endpoints=${other.clientUrl}`, 'ls');
  deepEqual([code, err], [4, 'Error:  the server does not serve the v2 API: start it with --enable-v2\n']);
});

test('the variable ETCDCTL_API chooses the API', async () => {
  const env = { ETCDCTL_API: '2', ETCDCTL_ENDPOINTS: member.clientUrl };
  const child = spawn(process.execPath, [binary, ...flags().slice(1), 'set', 'typed'], { env });
  child.stdin.end('from stdin');
  let printed = '';
  child.stdout.on('data', (chunk) => {
    printed += chunk;
  });
  equal(await new Promise((resolve) => child.on('close', resolve)), 0);
  equal(printed, 'from stdin\n');
});
