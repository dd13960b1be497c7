// Proves: on the secured cluster of docs/tutorials/secure-cluster.md, a browser's certificate logs its user in, with that user's rights,
// also without a quorum. The commands that the page shows run as they are. Other pages cannot use the certificate.
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { after, test } from 'node:test';
import { type } from '../../harness/browser.js';
import { Certificates } from '../../harness/certificates.js';
import { startCluster } from '../../harness/cluster.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { certifiedBrowser } from './certified-browser.js';
import { picture } from './pictures.js';

const file = { after };
const certificates = new Certificates(tempDir(file));
for (const user of ['root', 'shop']) certificates.issue(user);
copyFileSync(certificates.path('authority.crt'), certificates.path('ca.crt'));
const cluster = await startCluster(file, { certificates, flags: ['--ui=on'] });
const [member] = cluster.members;
const root = member.connect({ tls: certificates.client('root') });
const ctl = (line) => {
  const files = { cacert: 'ca.crt', cert: 'root.crt', key: 'root.key' };
  const flags = Object.entries(files).map(([flag, name]) => `--${flag}=${certificates.path(name)}`);
  return outputOf(
    commandOf('quoratectl', `--endpoints=${member.url}`, '--command-timeout=3m', ...flags, ...line.split(' ')),
  );
};
for (const line of [
  ...['user add root --no-password', 'user grant-role root root', 'role add shop'],
  ...['role grant-permission shop --prefix=true readwrite shop/', 'user add shop --no-password'],
  ...['user grant-role shop shop', 'auth enable'],
])
  await ctl(line);
await root.put('shop/apples', '12');
await root.put('payroll', 'secret');

async function open(scope, user, hash) {
  const page = await (await certifiedBrowser(scope, certificates, user)).newPage();
  await page.goto(`${member.url}/ui/#/${hash}`);
  return page;
}

test('a user sees and edits its own keys, is offered no maintenance, and can run what it copies', async (t) => {
  const page = await open(t, 'shop', 'keys/shop%2Fapples');
  await page.getByRole('button', { name: 'Edit' }).click();
  await type(page.getByRole('textbox', { name: 'Value' }), '13');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText('− 12, + 13').waitFor();
  equal(await page.getByRole('treeitem', { name: 'payroll' }).count(), 0);
  const copied = await page.locator('.under code').textContent();
  const script = `quoratectl() { ${commandOf('quoratectl').join(' ')} "$@"; }; ${copied}`;
  equal(execFileSync('bash', ['-c', script], { cwd: certificates.dir, encoding: 'utf8' }), 'shop/apples\n13\n');
  await page.goto(`${member.url}/ui/#/console`);
  await page.getByRole('textbox', { name: 'quoratectl' }).fill(copied);
  await page.keyboard.press('Enter');
  await page.getByRole('log').filter({ hasText: 'shop/apples\n13' }).waitFor();
  for (const [hash, shown] of [
    ['members', /\d+ %/],
    ['maintenance', 'These operations require the root role.'],
  ]) {
    await page.goto(`${member.url}/ui/#/${hash}`);
    await page.getByText(shown).first().waitFor();
    deepEqual(await page.getByRole('button', { name: /…|Add as learner/ }).allTextContents(), []);
    await picture(page, `${hash}-as-user`);
  }
});

test("a certificate's data leaves the page with its role, and with a switch to another user", async (t) => {
  await root.put('shop/pears', 'ripe');
  const page = await open(t, 'shop', 'keys/shop%2Fpears');
  await page.locator('.text', { hasText: 'ripe' }).waitFor();
  await ctl('user revoke-role shop shop');
  await page.getByText('You have lost a permission').waitFor();
  doesNotMatch(await page.content(), /ripe/);
  await ctl('user grant-role shop shop');
  await page.reload();
  await page.locator('.text', { hasText: 'ripe' }).waitFor();
  await ctl('user add guest:guest');
  await page.getByRole('button', { name: 'Switch user' }).click();
  for (const label of ['User name', 'Password']) await type(page.getByLabel(label), 'guest');
  await page.keyboard.press('Enter');
  await page.getByText('Connected to m1, guest').waitFor();
  doesNotMatch(await page.content(), /ripe/);
});

test('a certificate that names no user is asked for a password', async (t) => {
  await (await open(t, 'good', 'live')).getByLabel('Password').waitFor();
});

test('root manages the cluster, another page cannot, and the page outlasts the quorum', async (t) => {
  const page = await open(t, 'root', 'maintenance');
  await page.getByRole('button', { name: 'Compact history…' }).waitFor();

  const site = createServer((_, answer) => answer.end('other'));
  await new Promise((done) => site.listen(0, '127.0.0.1', done));
  defer(t, () => site.close().closeAllConnections());
  const other = await page.context().newPage();
  await other.goto(`http://127.0.0.1:${site.address().port}/`);
  for (const headers of [{}, { 'quorate-dashboard': '1' }]) {
    const request = { method: 'POST', credentials: 'include', headers, body: JSON.stringify({ key: btoa('planted') }) };
    await other.evaluate(([url, init]) => fetch(url, init).then(String, String), [`${member.url}/v3/kv/put`, request]);
  }
  equal(await root.get('planted'), undefined);
  await other.close();

  certificates.issue(member.name, { hosts: ['127.0.0.1'], notAfter: new Date(Date.now() + 86_400_000) });
  await page.goto(`${member.url}/ui/#/live`);
  await page.getByText('A certificate of m1 expires in 24 h.').first().waitFor();
  await picture(page, 'certificate');

  await Promise.all(cluster.members.slice(1).map((each) => each.stop('SIGKILL')));
  await page.reload();
  await page.getByRole('heading', { name: 'm1 cannot reach any other member.' }).waitFor();
  await page.goto(`${member.url}/ui/#/keys/payroll`);
  match(await page.getByRole('region', { name: 'Value' }).textContent(), /secret/);
  await picture(page, 'keys-without-quorum');
});
