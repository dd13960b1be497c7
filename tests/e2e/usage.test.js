// Proves: one command each finds the client behind a flood, the prefix that fills the database, and who deleted a key.
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Certificates } from '../harness/certificates.js';
import { startCluster } from '../harness/cluster.js';
import { startMember } from '../harness/member.js';
import { outputOf } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const scope = { after };
const auditPath = join(tempDir(scope), 'audit.log');
const member = await startMember(scope, { flags: [`--audit-log-path=${auditPath}`, '--enable-v2', '--bcrypt-cost=4'] });
const ctl = (...words) => outputOf(commandOf('quoratectl', `--endpoints=${member.url}`, ...words));
const as = (user, ...words) => ctl(`--user=${user}:secret`, ...words);
const setUp = ['user add root:secret', 'user add shop:secret', 'role add shop', 'user grant-role shop shop'];
for (const line of [...setUp, 'role grant-permission shop readwrite /shop/ --prefix', 'auth enable'])
  await ctl(...line.split(' '));
const shop = member.connect({ auth: { user: 'shop', password: 'secret' } });

test('top names the busiest client and prefix, to root only', async () => {
  await Promise.all(Array.from({ length: 1000 }, (_, i) => shop.put(`/shop/carts/${i % 250}`, 'secret'.repeat(200))));
  match(await as('root', 'top'), /^CLIENT .*\nuser:shop .*\n(.*\n)*PREFIX .*\n\/shop\/carts\/ /m);
  doesNotMatch(await as('shop', 'top'), /user:/);
});

test('du tells live keys from history, among the keys that the user may read', async () => {
  await as('root', 'put', '/private/a/b', 'secret');
  const rowsFor = async (user) => JSON.parse(await as(user, 'du', '-w', 'json')).prefixes;
  const counts = (rows) => rows.map(({ prefix, keys, oldRevisions }) => `${prefix} ${keys} ${oldRevisions}`);
  const rows = await rowsFor('root');
  deepEqual(counts(rows), ['/shop/carts/ 250 750', '/private/a/ 1 0']);
  ok(rows[0].liveBytes > 300_000 && rows[0].liveBytes < 320_000, `${rows[0].liveBytes}`);
  deepEqual(counts(await rowsFor('shop')), ['/shop/carts/ 250 750']);
  match(await as('shop', 'du'), /^\/shop\/carts\/ +250 .* 100%$/m);
});

test('the audit log has deletions and failed logins of every protocol, and no secrets', async () => {
  const forging = '/shop/"}]}\n{"client":"user:root"}';
  await as('shop', 'del', forging);
  const post = (path, body, headers) =>
    fetch(member.url + path, { method: 'POST', body: JSON.stringify(body), headers });
  const { token } = await (await post('/v3/auth/authenticate', { name: 'root', password: 'secret' })).json();
  await post('/v3/kv/deleterange', { key: btoa('/private/a/b') }, { authorization: token });
  await post('/v3/lease/grant', { ID: '10', TTL: 100 }, { authorization: token });
  await as('root', 'lease', 'revoke', 'a');
  await fetch(`${member.url}/v2/keys/old?value=secret`, { method: 'PUT' });
  await rejects(as('nobody', 'get', 'a'), /authentication failed/);
  await member.stop();
  const text = readFileSync(auditPath, 'utf8');
  match(text, /"LeaseRevoke","lease":"000000000000000a"/);
  const lines = text
    .trim()
    .split('\n')
    .filter((line) => !line.includes('"Lease'))
    .slice(-4)
    .map(JSON.parse);
  deepEqual(
    lines.map(({ client, method, keys, user, revision }) => [client, method, keys?.[0].key ?? user, revision]),
    [
      ['user:shop', 'DeleteRange', forging, 1002],
      ['user:root', 'DeleteRange', '/private/a/b', 1003],
      ['ip:127.0.0.1', 'PUT', '/old', undefined],
      ['ip:127.0.0.1', 'Authenticate', 'nobody', undefined],
    ],
  );
  ok(!text.includes('secret') && !text.includes(token));
});

test('top sees the clients of every member when root logs in by certificate', async (t) => {
  const certificates = new Certificates(tempDir(t));
  const users = ['root', 'ann', 'ben & é'];
  for (const user of users) certificates.issue(user);
  const { members } = await startCluster(t, { certificates });
  const by = (user, { url }, ...words) => {
    const files = { cacert: 'authority.crt', cert: `${user}.crt`, key: `${user}.key` };
    const flags = Object.entries(files).map(([flag, name]) => `--${flag}=${certificates.path(name)}`);
    return outputOf(commandOf('quoratectl', `--endpoints=${url}`, '--command-timeout=1m', ...flags, ...words));
  };
  for (const user of users) {
    await by('root', members[0], 'user', 'add', user, '--no-password');
    await by('root', members[0], 'user', 'grant-role', user, 'root');
  }
  await by('root', members[0], 'auth', 'enable');
  // A watcher keeps a client in the list, however slow the machine is.
  for (const [at, user] of users.entries())
    members[at]
      .connect({ tls: certificates.client(user) })
      .watch('a')
      [Symbol.asyncIterator]()
      .next()
      .catch(() => {});
  const top = await waitFor('all members', async () => {
    const printed = JSON.parse(await by('ben & é', members[2], 'top', '-w', 'json'));
    return printed.uncounted?.length === 0 && printed;
  });
  for (const user of users) equal(top.clients.find(({ name }) => name === `user:${user}`)?.watchers, 1, user);
  deepEqual(top.members.map(({ role }) => role).sort(), ['follower', 'follower', 'leader']);
});
