// Proves: without a quorum, a user logs in to the dashboard with a password and sees what is wrong, but no keys.
import { deepEqual, equal, match } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, test } from 'node:test';
import { closePage, openBrowser, openPage } from '../../harness/browser.js';
import { startCluster } from '../../harness/cluster.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer } from '../../harness/scope.js';
import { picture } from './pictures.js';

const file = { after };
const cluster = await startCluster(file, { flags: ['--ui=on', '--bcrypt-cost=4'] });
const [left, ...others] = cluster.members;
const etcd = left.connect();
await etcd.put('payroll', 'first');
await etcd.put('payroll', 'second');
for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
  await outputOf(commandOf('quoratectl', `--endpoints=${left.url}`, '--command-timeout=3m', ...line.split(' ')));
const browser = await openBrowser();
defer(file, () => browser.close());

async function logIn(page, password) {
  await page.getByLabel('Name').fill('root');
  await page.getByLabel('Password').fill(password);
  await page.getByRole('button', { name: 'Log in', exact: true }).click();
}

test('a login without a quorum shows the cluster, and a full one follows when the quorum is back', async () => {
  await Promise.all(others.map((member) => member.stop('SIGKILL')));
  const { page, faults } = await openPage(browser, `${left.url}/ui/`);
  await logIn(page, 'wrong');
  await page.getByText('authentication failed').waitFor();
  await logIn(page, 'secret');
  await page.getByRole('heading', { name: 'm1 cannot reach any other member.' }).waitFor();
  await picture(page, 'no-quorum');
  await page.goto(`${left.url}/ui/#/members`);
  await page.getByRole('row', { name: /^Memory [\d.]+ MiB/ }).waitFor();
  await page.getByText('A quorum needs 2 of 3 members, but only 1 can be reached from this member.').waitFor();
  equal(await page.getByRole('button', { name: /…/ }).count(), 0);
  await page.goto(`${left.url}/ui/#/keys/payroll`);
  await page.getByText('This session can only view the cluster status.').waitFor();
  await picture(page, 'local-login');

  for (const member of others) cluster.start(member);
  await page.getByRole('button', { name: 'Log in again' }).click();
  await Promise.all(cluster.members.map((member) => member.ready()));
  await logIn(page, 'secret');
  match(await page.getByRole('region', { name: 'Value' }).textContent(), /second/);

  // This command has a pipe, so it cannot ask for the password by itself.
  await page.getByRole('button', { name: /created/ }).click();
  await page.getByRole('button', { name: 'Restore this value…' }).click();
  const copied = await page.getByRole('dialog').locator('code').textContent();
  const script = `quoratectl() { ${commandOf('quoratectl').join(' ')} "$@"; }; ${copied}`;
  equal(execFileSync('bash', ['-c', script], { input: 'secret\n', encoding: 'utf8', stdio: 'pipe' }), 'OK\n');
  await page.getByText('first').first().waitFor();
  deepEqual(faults, []);
});

test('leases are read a few at a time, with their progress', async () => {
  const grant = commandOf('quoratectl', `--endpoints=${left.url}`, '--user=root:secret', 'lease', 'grant', '600');
  await outputOf(grant);
  const { page } = await openPage(browser, `${left.url}/ui/#/leases`);
  await page.route('**/v3/lease/leases', async (route) => {
    const response = await route.fetch();
    const { leases } = await response.json();
    // A request before the login is refused.
    await route.fulfill(leases === undefined ? { response } : { json: { leases: Array(10).fill(leases[0]) } });
  });
  const waiting = [];
  await page.route('**/v3/lease/timetolive', (route) => (waiting.push(route) <= 3 ? route.continue() : undefined));
  await logIn(page, 'secret');
  await page.getByText('Loading leases: 3 of 10').waitFor();
  await picture(page, 'leases');
  equal(waiting.length, 7);
  await closePage(page);
});
