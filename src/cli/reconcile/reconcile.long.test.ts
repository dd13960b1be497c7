// Proves: `reconcile users` makes the listed roles and users exactly as the file says, changes nothing the second time,
// and refuses a wrong file before it changes anything. tests/e2e/helm runs `reconcile members` under an API server.
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect } from '../../client/connect.js';
import { startTestedMember } from '../../host/fixtures/member.js';
import { run } from '../ctl/quoratectl.js';
import { outcomeOf } from '../fixtures/outcome.js';
import { ordinalOf } from './members.js';

async function setUp(t: TestContext) {
  const member = await startTestedMember();
  const dir = mkdtempSync(join(tmpdir(), 'quorate-reconcile-'));
  t.after(async () => {
    await member.close();
    rmSync(dir, { recursive: true });
  });
  const write = (name: string, content: string | Buffer) => writeFileSync(join(dir, name), content);
  write('root', '\ufeffroot secret\r\n');
  write('app', 'first\n');
  const flags = [`--endpoints=${member.clientUrl}`, `--root-password-file=${join(dir, 'root')}`];
  const ctl = (...words: string[]) => outcomeOf((output) => run([...words, ...flags.slice(0, 1)], output));
  const reconcile = (file: unknown, encoding: BufferEncoding = 'utf8') => {
    write('users.json', Buffer.from(`\ufeff${JSON.stringify(file)}\r\n`, encoding));
    return ctl('reconcile', 'users', join(dir, 'users.json'), ...flags.slice(1));
  };
  const as = (user: string, password: string) => {
    const etcd = connect(member.clientUrl, { auth: { user, password }, requestTimeoutMs: 180_000 });
    t.after(() => etcd.close());
    return etcd;
  };
  return { write, ctl, reconcile, as };
}

const fileWith = (permissions: readonly object[], roles: readonly string[]) => ({
  roles: [{ name: 'app', permissions }, { name: 'other' }],
  users: [{ name: 'app', roles, passwordFile: 'app' }, { name: 'certified' }],
});

test('roles and users follow the file', async (t) => {
  const { write, ctl, reconcile, as } = await setUp(t);
  const wide = [
    { access: 'readwrite', prefix: 'a/' },
    { access: 'read', prefix: '' },
    { access: 'read', key: 'k' },
  ];
  equal((await reconcile(fileWith(wide, ['app', 'other']))).code, 0);
  const { auth } = as('root', 'root secret');
  await auth.addUser('unlisted', 'x');
  await as('app', 'first').put('a/1', '');

  const status = async () => (await ctl('auth', 'status', '--user=root:root secret')).out;
  const before = await status();
  match(before, /Status: true/);
  equal((await reconcile(fileWith(wide, ['app', 'other']))).code, 0);
  equal(await status(), before);

  write('app', 'second');
  equal((await reconcile(fileWith([{ access: 'read', prefix: 'a/' }], ['app']))).code, 0);
  deepEqual(await auth.permissionsOf('app'), [{ access: 'read', keys: { prefix: 'a/' } }]);
  deepEqual(await auth.rolesOf('app'), ['app']);
  deepEqual(await auth.users(), ['app', 'certified', 'root', 'unlisted']);
  await rejects(as('app', 'second').put('a/1', ''), /permission denied/);

  match((await reconcile({ users: [{ name: 'certified', passwordFile: 'app' }] })).err, /created without a password/);
  match((await reconcile({ users: [{ name: 'app' }] })).err, /has a password, which cannot be removed/);
  write('root', 'another');
  match((await reconcile({})).err, /must contain the current root password/);
});

test('read and write on the same keys add up', async (t) => {
  const { reconcile, as } = await setUp(t);
  const both = ['read', 'write'].map((access) => ({ access, prefix: 'a/' }));
  for (let run = 0; run < 2; run++) {
    equal((await reconcile(fileWith(both, ['app']))).code, 0);
    deepEqual(await as('root', 'root secret').auth.permissionsOf('app'), [
      { access: 'readwrite', keys: { prefix: 'a/' } },
    ]);
  }
});

test('a wrong file changes nothing', async (t) => {
  const { reconcile, ctl } = await setUp(t);
  const cases: readonly (readonly [unknown, RegExp])[] = [
    [[], /the file must be an object/],
    [{ user: [] }, /no field "user"/],
    [{ users: [{ name: 'root' }] }, /"root" is listed twice, or is built in/],
    [{ users: [{ name: 'a', passwordFile: 'missing' }] }, /missing: no such file/],
    [fileWith([], ['typo']), /role "typo", which is not defined under "roles"/],
    [fileWith([{ access: 'read' }], []), /either a key or a prefix/],
    [fileWith([{ access: 'all', key: 'k' }], []), /access must be/],
  ];
  for (const [file, text] of cases) match((await reconcile(file)).err, text);
  equal((await ctl('role', 'list')).out, '');
});

test('only the pods of the StatefulSet have an ordinal', () => {
  const hosts = ['db-3.db-members', 'db-12', 'db-2-3.db-members', 'other-3.db-members', 'db-3x', '10.0.0.3'];
  deepEqual(
    hosts.map((host) => ordinalOf(host, 'db')),
    [3, 12, undefined, undefined, undefined, undefined],
  );
});

test('the file may be UTF-16', async (t) => {
  const { reconcile } = await setUp(t);
  equal((await reconcile({}, 'utf16le')).err, '');
});

test('a password or name that the server would refuse is found before any change', async (t) => {
  const { write, ctl, reconcile } = await setUp(t);
  write('app', 'x'.repeat(73));
  match((await reconcile(fileWith([], []))).err, /app: the password is longer than 72 bytes/);
  match((await reconcile({ users: [{ name: 'x'.repeat(40_000) }] })).err, /a name is longer than/);
  equal((await ctl('role', 'list')).out, '');
});
