// Proves: from random roles and users, `reconcile users` with a random file leaves exactly what the file says, touches
// nothing else, and changes nothing when it runs again. This holds on Quorate and on etcd.
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Random } from '../../dist/base/random.js';
import { run } from '../../dist/cli/ctl/quoratectl.js';
import { outcomeOf } from '../../dist/cli/fixtures/outcome.js';
import { startMember } from '../harness/member.js';
import { tempDir } from '../harness/scope.js';

/** Several ranges start at the same key, for which etcd keeps duplicate permissions. */
const ranges = [{ key: 'a' }, { prefix: 'a' }, { prefix: 'a/' }, { key: 'a/' }, { prefix: '' }, { prefix: '键' }];
const strayRanges = [{ from: 'a', to: 'c' }, { from: 'a' }, Uint8Array.of(0xff), { prefix: Uint8Array.of(0x61, 0xfe) }];
const accesses = ['read', 'write', 'readwrite'];
const [roleNames, userNames] = [
  ['app', 'app2', 'ops'],
  ['ada', 'ada2', 'bob'],
];
const keysOf = (range) => range.key ?? range;
const lineOf = ({ access, keys }) => `${JSON.stringify(keys)} ${access}`;

for (const program of ['quorate', 'etcd', 'etcd-3.5'])
  test(`reconcile users on ${program}`, async (t) => {
    const member = await startMember(t, { program, flags: ['--bcrypt-cost=4'] });
    const dir = tempDir(t);
    for (const password of ['root', 'one', 'two']) writeFileSync(join(dir, password), password);
    const ctl = (...words) =>
      outcomeOf((output) => run([`--endpoints=${member.url}`, '--command-timeout=2m', ...words], output));
    const reconcile = () =>
      ctl('reconcile', 'users', join(dir, 'users.json'), `--root-password-file=${join(dir, 'root')}`);
    const status = async () => (await ctl('auth', 'status', '--user=root:root')).out;
    const as = (user, password) => member.connect({ auth: { user, password } });

    for (let seed = 1; seed <= 25; seed++) {
      const random = new Random(seed);
      const some = (items) => items.filter(() => !random.oneIn(3));
      const times = (max, make) => Array.from({ length: random.below(max + 1) }, make);
      const roles = some(roleNames).map((name) => ({
        name,
        permissions: times(6, () => ({ access: random.pick(accesses), ...random.pick(ranges) })),
      }));
      const users = some(userNames).map((name) => ({
        name,
        roles: times(3, () => random.pick(['root', ...roles.map((role) => role.name)])),
        passwordFile: random.pick(['one', 'two', undefined]),
      }));
      writeFileSync(join(dir, 'users.json'), JSON.stringify({ roles, users }));

      const before = member.connect().auth;
      for (const user of await before.users()) await before.deleteUser(user);
      for (const role of await before.roles()) await before.deleteRole(role);
      const isEnabled = random.oneIn(2);
      const oldRoles = ['root', ...some(roleNames)];
      for (const role of oldRoles) await before.addRole(role);
      for (const role of oldRoles.slice(1))
        for (const range of times(8, () => random.pick([...ranges, ...strayRanges])))
          await before.grantPermission(role, random.pick(accesses), keysOf(range));
      await before.addUser('root', isEnabled ? 'root' : random.pick(['old', undefined]));
      await before.grantRole('root', 'root');
      for (const name of some(userNames)) {
        const listed = users.find((user) => user.name === name);
        const hasPassword = isEnabled && listed ? listed.passwordFile !== undefined : random.oneIn(2);
        await before.addUser(name, hasPassword ? random.pick(['one', 'two']) : undefined);
        for (const role of some(oldRoles)) await before.grantRole(name, role);
      }
      const unlisted = (names, listed) =>
        names.filter((name) => name !== 'root' && !listed.some((each) => each.name === name));
      const others = async (auth) => [
        await Promise.all(unlisted(await auth.roles(), roles).map((role) => auth.permissionsOf(role))),
        await Promise.all(unlisted(await auth.users(), users).map((user) => auth.rolesOf(user))),
      ];
      const untouched = await others(before);
      if (isEnabled) await before.enable();

      const first = await reconcile();
      equal(first.code, 0, `seed ${seed}: ${first.err}`);
      const { auth } = as('root', 'root');
      for (const { name, permissions } of roles) {
        const wanted = new Map();
        for (const { access, ...range } of permissions) {
          const id = JSON.stringify(range);
          const isMixed = wanted.has(id) && wanted.get(id).access !== access;
          wanted.set(id, { access: isMixed ? 'readwrite' : access, keys: keysOf(range) });
        }
        deepEqual(
          (await auth.permissionsOf(name)).map(lineOf).sort(),
          [...wanted.values()].map(lineOf).sort(),
          `seed ${seed}`,
        );
      }
      for (const { name, roles: wanted, passwordFile } of users) {
        deepEqual(await auth.rolesOf(name), [...new Set(wanted)].sort(), `seed ${seed}`);
        for (const password of ['one', 'two']) {
          const asking = as(name, password).auth.rolesOf(name);
          await (password === passwordFile ? asking : rejects(asking, /authentication failed/));
        }
      }
      deepEqual(await others(auth), untouched, `seed ${seed}`);
      const revision = await status();
      match(revision, /Status: true\nAuthRevision: \d+/);
      equal((await reconcile()).code, 0);
      equal(await status(), revision, `seed ${seed}: the second run changed something`);
      await auth.disable();
    }
  });
