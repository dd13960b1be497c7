// Proves: with and without users, every page works on a learner, a read replica and a new voter, or links to a member on
// which it does. No page shows a raw rejection, or says what is not so.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { picture } from '../e2e/diagnosis/pictures.js';
import { closePage, openBrowser, openPage, read, type } from '../harness/browser.js';
import { freePort, Member } from '../harness/member.js';
import { root } from '../harness/programs.js';
import { startWithReplicas } from '../harness/replicas.js';
import { defer, tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';
import { clientOf } from './dashboard/cluster.js';
import { base64, confirm, logIn } from './dashboard/visitor.js';

const file = { after };
const flags = ['--ui=on', '--bcrypt-cost=4', '--max-learners=2'];
const started = await startWithReplicas(file, { programs: ['quorate'], replicas: 1, flags: flags.slice(0, 2) });
const [[founder], [replica], { cluster }] = [started.voters, started.replicas, started];
const browser = await openBrowser();
defer(file, () => browser.close());

let client = await clientOf(founder.url);
await client.ask('auth/user/add', { name: 'root', password: 'root' });
await client.ask('auth/user/grant', { user: 'root', role: 'root' });
const { ID: lease } = await client.ask('lease/grant', { TTL: 9000 });
for (const value of ['first', 'second'])
  await client.ask('kv/put', { key: base64('app/x'), value: base64(value), lease });

async function add(name, isLearner) {
  const ports = { port: await freePort(), peerPort: await freePort(), metricsPort: await freePort() };
  const member = new Member(file, { name, dir: tempDir(file), flags }, ports);
  defer(file, () => member.stop('SIGKILL'));
  const request = { peerURLs: [member.peerUrl], isLearner };
  const added = await waitFor('an addition', () => client.ask('cluster/member/add', request).catch(() => false));
  await read();
  await cluster.join(member).ready();
  return { member, ID: added.member.ID };
}
const { member: learner, ID: learnerId } = await add('m3', true);
const { member: newVoter } = await add('m4', false);

const pageIds = [...readFileSync(join(root, 'ui/app/pages.ts'), 'utf8').matchAll(/\bid: '(\w+)'/g)].map(([, id]) => id);
/** Raw rejections, and statements that are false in this healthy cluster. */
const wrong =
  /etcdserver|not supported|request failed|Error:|no quorum|needs a quorum|no leader is known|--ui=on\.|root role\.|m[12] was (added|promoted)|m4 was promoted/i;

async function open(t, member, hasUsers) {
  const { page, faults } = await openPage(browser, `${member.url}/ui/`);
  defer(t, () => closePage(page).then(() => deepEqual(faults, [])));
  if (hasUsers) await logIn(page, 'root');
  await page.getByRole('heading', { name: /^Healthy/ }).waitFor();
  const [main, dialog] = [page.locator('main'), page.getByRole('dialog')];
  const tab = {
    ...{ page, main, dialog },
    go: (hash) => page.goto(`${member.url}/ui/#/${hash}`),
    sees: (text) => page.getByText(text).first().waitFor(),
    button: (name) => main.getByRole('button', { name }).first(),
    check: async () => doesNotMatch(await page.locator('body').innerText(), wrong),
    /** Carries out a dialog that ends by saying what it did. */
    async finish(name, result) {
      await tab.button(name).click();
      await dialog.locator('[type=submit]:not([aria-disabled=true])').click();
      await dialog.getByText(result).or(dialog.getByRole('alert')).first().waitFor();
      await tab.check();
      await dialog.getByRole('button', { name: 'Close' }).click();
    },
  };
  return tab;
}

/** Opens each dialog of a page, which reads what it would change, and cancels it. Returns the buttons' labels. */
async function openDialogs({ page, main, dialog, check }) {
  const buttons = main.locator('button', { hasText: /…$/ });
  const labels = await buttons.allTextContents();
  for (const label of new Set(labels.filter((each) => each !== 'New key…'))) {
    await buttons.nth(labels.indexOf(label)).click();
    await dialog.locator('[type=submit][aria-disabled=true]').waitFor({ state: 'detached' });
    await check();
    await page.keyboard.press('Escape');
    await dialog.waitFor({ state: 'detached' });
  }
  return labels;
}

const exportKeys = ({ finish }) => finish('Export…', 'Keys exported');

/** What each page must do on a member that serves all requests. `name` is new in each round. */
const jobs = {
  live: ({ sees }) => sees('Voting members: 2.'),
  async keys(tab, name) {
    await tab.sees('second');
    await exportKeys(tab);
    await client.put(name, 'doomed');
    await tab.go(`keys/${name}`);
    await tab.sees('doomed');
    await confirm(tab.page, tab.button(/^Delete…/));
    equal(await client.get(name), undefined);
  },
  async watch({ main }, name) {
    await waitFor('an event', async () => (await client.put(name, '')) && (await main.innerText()).includes(name));
  },
  async leases({ page, main }) {
    const { ID } = await client.ask('lease/grant', { TTL: 9000 });
    const row = main.getByRole('row', { name: BigInt(ID).toString(16) });
    await row.getByRole('button', { name: 'Revoke…' }).click();
    await page.locator('dialog [type=submit]:not([aria-disabled=true])').click();
    await row.waitFor({ state: 'detached' });
  },
  async members({ sees, button, dialog, page }) {
    await sees('A quorum needs 2 of 2 members.');
    await type(page.getByLabel('Name'), 'm5');
    await type(page.getByLabel('Peer URL'), `http://127.0.0.1:${await freePort()}`);
    await type(page.getByLabel('Client URL'), `http://127.0.0.1:${await freePort()}`);
    await button('Add as learner').click();
    // The replica and the learner fill --max-learners.
    await page.getByRole('alert').getByText('--max-learners').waitFor();
    equal(await dialog.count(), 0);
  },
  async users({ page, button, sees }, name) {
    await confirm(page, button('Add role…'), { Name: name });
    await sees(name);
  },
  async maintenance({ finish }) {
    await finish('Compact history…', 'Compacted the history');
    await finish('Compact history…', /ompacted/);
    await finish(/^Defragment/, 'Defragmented.');
    await finish('Download snapshot…', 'Downloaded');
  },
  usage: ({ sees }) => sees('app/'),
  slow: ({ main }) => main.getByRole('heading', { name: 'Slow requests' }).waitFor(),
  configuration: ({ sees }) => sees('max-learners'),
  async console({ main, button }) {
    await type(main.getByRole('textbox', { name: 'quoratectl' }), 'get app/x');
    await button('Run').click();
    await main.getByRole('log').filter({ hasText: 'second' }).waitFor();
  },
};

const hashOf = (id) => (id === 'keys' ? 'keys/app%2Fx' : id);

async function visitServingMember(t, member, hasUsers) {
  const tab = await open(t, member, hasUsers);
  for (const id of pageIds) {
    await tab.go(hashOf(id));
    await jobs[id](tab, `${id}-${member.name}-${hasUsers}`);
    await read(0.3);
    await openDialogs(tab);
    await tab.check();
    doesNotMatch(await tab.main.innerText(), /This member is a learner/);
  }
}

async function visitLearner(t, hasUsers) {
  const tab = await open(t, learner, hasUsers);
  // A password login on a learner shows only the status.
  const working = ['live', 'members', 'maintenance', ...(hasUsers ? [] : ['keys', 'usage', 'slow', 'configuration'])];
  for (const id of pageIds) {
    await tab.go(hashOf(id));
    await read(0.5);
    await tab.check();
    const works = working.includes(id);
    equal(await tab.main.locator('.unavailable').count(), Number(!works), id);
    if (works && id === 'keys') await tab.sees('second').then(() => exportKeys(tab));
    else if (works && !['members', 'maintenance'].includes(id)) await jobs[id](tab);
    deepEqual(await openDialogs(tab), works && id === 'keys' ? ['Export…'] : [], id);
    for (const command of await tab.main.locator('.command code', { hasText: 'quoratectl' }).allTextContents())
      ok(!command.includes(learner.url), command);
    if (works && !['keys', 'members', 'maintenance'].includes(id)) continue;
    await tab.sees('This member is a learner');
    const links = await tab.main.locator('a:has(.member-name)').evaluateAll((all) => all.map(({ href }) => href));
    deepEqual(
      links,
      [founder, newVoter].map(({ url }) => `${url}/ui/#/${hashOf(id)}`),
    );
    if (['keys', 'users', 'maintenance'].includes(id)) await picture(tab.page, `learner-${id}-${hasUsers}`);
  }
  return tab;
}

test('the jobs cover every page', () => deepEqual(Object.keys(jobs), pageIds));

test('a learner without users', (t) => visitLearner(t, false));
test('a replica without users', (t) => visitServingMember(t, replica, false));
test('a new voter without users', (t) => visitServingMember(t, newVoter, false));

test('a link to a key opens it on a learner, before the page knows its role', async (t) => {
  const { page, check, sees } = await open(t, learner, false);
  await page.route('**/quorate/cluster*', (route) => read(1).then(() => route.continue()));
  await page.goto(`${learner.url}/ui/#/keys/app%2Fx`);
  await page.reload();
  await sees('second');
  await check();
});

test('users are enabled', async () => {
  await client.ask('auth/enable', {});
  client = await clientOf(founder.url, 'root');
  await read();
});

test('a replica with users', (t) => visitServingMember(t, replica, true));
test('a new voter with users', (t) => visitServingMember(t, newVoter, true));

test('a learner with users, until it is promoted', async (t) => {
  const { page, main, go, sees, button, check } = await visitLearner(t, true);
  await waitFor('a promotion', () => client.ask('cluster/member/promote', { ID: learnerId }).catch(() => false));
  for (const id of ['keys', 'members']) {
    await go(id);
    await button('Log in again').waitFor();
    await check();
  }
  await picture(page, 'promoted');
  await go('keys');
  await button('Log in again').click();
  await logIn(page, 'root');
  await go('members');
  await button('Remove m2…').waitFor();
  await sees('m3 was promoted.');
  match(await main.innerText(), /A quorum needs 2 of 3 members/);
});
