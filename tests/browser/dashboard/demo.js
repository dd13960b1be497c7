/**
 * A new user runs `quorate dev --demo` and kills the leader. With `--shots`, the demo first runs for a minute, and
 * `demo-minute-dark.png` is the README's picture, for which a font with Chinese characters must be installed:
 *
 *     node tests/browser/dashboard/run.js --only 'the demo' --shots tmp && cp tmp/demo-minute-dark.png docs/images/dashboard.png
 */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { openPage, type } from '../../harness/browser.js';
import { waitFor } from '../../harness/wait.js';
import { seriousFaults } from './audits.js';
import { clientOf } from './cluster.js';
import { end, picture } from './visitor.js';

const viewport = { width: 1280, height: 820 };

async function expectLoss(page) {
  await page.getByText('has not responded since').waitFor();
  await waitFor('the title to change', async () => (await page.title()).startsWith('not responding'));
  doesNotMatch(await page.locator('body').textContent(), /healthy|passing|no action needed/i);
}

/** Edits the state of the cluster on its way to the page. */
function changeCluster(page, change) {
  return page.route('**/quorate/cluster*', async (route) => {
    const found = await (await route.fetch()).json();
    change(found);
    await route.fulfill({ json: found });
  });
}

export const demos = {
  async 'the demo has services, configuration, traffic and a lock that changes hands'({ browser, demo, shots }) {
    const opened = await openPage(browser, `${demo.url}/`, { viewport });
    const { page } = opened;
    await page.getByRole('heading', { name: /^Healthy/ }).waitFor();
    if (shots !== undefined) await sleep(60_000);
    await picture(page, shots, 'demo-minute');
    const client = await clientOf(demo.url);
    const holders = new Set();
    await waitFor('another holder of the lock', async () => {
      const job = await client.get('jobs/billing');
      if (job !== undefined) holders.add(JSON.parse(job).worker);
      return holders.size > 1;
    });
    await page.getByRole('navigation').getByRole('link', { name: 'Leases' }).click();
    for (const name of ['locks/billing', 'elections/scheduler', 'services/api'])
      await page.getByText(name).first().waitFor();
    await picture(page, shots, 'demo-leases');
    await page.getByRole('navigation').getByRole('link', { name: 'Keys' }).click();
    for (const name of ['config', 'orders']) await page.getByRole('treeitem', { name }).waitFor();
    await end(opened);
  },

  async 'in the demo, a page whose member is killed as the leader ends with the new leader'({ browser, demo, shots }) {
    const opened = await openPage(browser, `${demo.url}/ui/`, { viewport });
    const { page } = opened;
    demo.say('leader 1');
    await page.getByRole('heading', { name: 'Healthy. m1 is the leader.' }).waitFor();
    demo.say('kill leader');
    await expectLoss(page);
    await picture(page, shots, 'demo-killed');
    const links = await page.locator('.notice a').evaluateAll((all) => all.map(({ href }) => href));
    const port = Number(new URL(demo.url).port);
    deepEqual(
      links,
      [2, 4].map((step) => `http://127.0.0.1:${port + step}/ui/#/live`),
    );
    await page.getByRole('heading', { name: /^Healthy\. m[23] is the leader\.$/ }).waitFor();
    await picture(page, shots, 'demo-elected');
    await end(opened);
  },

  async 'in the demo, a frozen member is not called healthy, and only web URLs become links'({ browser, demo }) {
    const opened = await openPage(browser, `${demo.url}/ui/`);
    const { page } = opened;
    await page.route('**/quorate/cluster*', async (route) => {
      const response = await route.fetch({ timeout: 0 });
      const found = await response.json();
      found.members.find(({ name }) => name === 'm2').clientUrls = ['javascript:alert(1)//http://'];
      await route.fulfill({ response, json: found });
    });
    await page.reload();
    await page.getByRole('heading', { name: /^Healthy/ }).waitFor();
    demo.say('pause 1');
    await expectLoss(page);
    equal((await page.locator('.notice a').allInnerTexts()).join(), 'm3');
    deepEqual(await seriousFaults(page, '.notice'), []);
    demo.say('resume 1');
    await page.getByRole('heading', { name: /^Healthy/ }).waitFor();
    await end(opened);
  },

  async 'in the demo, no link leads to etcd, to the same member or to the wrong machine'({ browser, demo }) {
    const opened = await openPage(browser, `${demo.url}/ui/`);
    const { page } = opened;
    const linksAfterLoss = async (change) => {
      await changeCluster(page, (found) => change(found.members.toSorted((a, b) => a.name.localeCompare(b.name))));
      await page.reload();
      await page.getByText('Connected to m1').waitFor();
      await page.route('**/quorate/cluster*', (route) => route.abort());
      await expectLoss(page);
      return page.locator('.notice a').allInnerTexts();
    };
    deepEqual(await linksAfterLoss(([, m2]) => Object.assign(m2, { state: 'withoutMetrics', view: null })), ['m3']);
    deepEqual(await linksAfterLoss(([m1, m2]) => (m2.clientUrls = m1.clientUrls)), ['m3']);
    const remote = ([m1, , m3]) => ([m1.clientUrls, m3.clientUrls] = [['http://a.example:1'], ['http://c.example:1']]);
    deepEqual(await linksAfterLoss(remote), ['m3']);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await end(opened);
  },

  async 'in the demo, the users page says nothing of authentication before it knows'({ browser, demo }) {
    const opened = await openPage(browser, `${demo.url}/ui/#/users`);
    const { page } = opened;
    let release;
    const released = new Promise((resolve) => (release = resolve));
    await page.route('**/quorate/cluster*', (route) => released.then(() => route.continue()));
    await page.reload();
    await page.locator('.halves').waitFor();
    doesNotMatch(await page.locator('main').textContent(), /authentication/i);
    release();
    await page.getByText('Authentication is disabled').waitFor();
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await end(opened);
  },

  async 'in the demo, a new member needs URLs of its own, and gets a warning if they are more open'({ browser, demo }) {
    const opened = await openPage(browser, `${demo.url}/ui/#/members`);
    const { page } = opened;
    let isAdded = false;
    await changeCluster(page, ({ members }) => {
      for (const member of members) {
        member.clientUrls.push(`https://${member.name}.example:2379`);
        member.peerUrls = [`http://${member.name}.example:2380`];
      }
      const learner = { id: '4', name: '', isLearner: true, state: 'silent', view: null, clientUrls: [] };
      if (isAdded) members.push({ ...learner, peerUrls: ['http://m4.example:2380'] });
    });
    await page.route('**/v3/cluster/member/add', (route) => {
      isAdded = true;
      return route.fulfill({ json: {} });
    });
    await page.getByText('https://m1.example:2379').waitFor();
    const add = async (clientUrl) => {
      await type(page.getByLabel('Name'), 'm4');
      await type(page.getByLabel('Peer URL'), 'http://m4.example:2380');
      await type(page.getByLabel('Client URL'), clientUrl);
      await page.getByRole('button', { name: 'Add as learner' }).click();
    };
    const invalid = ['http://localhost', 'localhost:2379', 'http://127.0.0.1:2379/'].map((url) => [url, 'must have']);
    const taken = ['https://m1.example:2379', 'http://m4.example:2380'].map((url) => [url, 'is already in use']);
    for (const [url, error] of [...invalid, ...taken]) {
      await add(url);
      await page.getByText(`${url} ${error}`).waitFor();
      doesNotMatch(await page.locator('.adding').textContent(), /--listen/);
    }
    await add('http://m4.example:2379');
    await page.getByText('--listen-client-urls=http://IP:2379').waitFor();
    await page.getByText('http://m4.example:2379 is more open').waitFor();
    equal(await page.getByLabel('Client URL').inputValue(), '');
    isAdded = false;
    await page.getByText('m4 was added. Start it').waitFor({ state: 'detached' });
    await add('https://m4.example:2379');
    await page.getByText(/--listen-peer-urls=http:\/\/IP:2380 .*--listen-client-urls=https:\/\/IP:2379 /).waitFor();
    for (const hint of ['Add the TLS flags', 'Replace IP']) await page.getByText(hint).waitFor();
    doesNotMatch(await page.locator('.adding').textContent(), /more open/);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await end(opened);
  },

  async 'in the demo, no dashboard is offered for a leader that runs etcd'({ browser, demo }) {
    const opened = await openPage(browser, `${demo.url}/ui/#/members`);
    const { page } = opened;
    await changeCluster(page, ({ members }) => {
      const etcd = members.find(({ name }) => name === 'm2');
      Object.assign(etcd, { state: 'withoutMetrics', view: null });
      for (const { view } of members) if (view !== null) view.leader = etcd.id;
    });
    await page.reload();
    doesNotMatch(await page.getByText('Only the leader can transfer').textContent(), /dashboard/);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await end(opened);
  },

  async 'in the demo, the diagram explains that its times are separate medians'({ browser, demo }) {
    const opened = await openPage(browser, `${demo.url}/ui/`);
    await opened.page.getByRole('button', { name: 'Explain', exact: true }).click();
    match(await opened.page.locator('.picture + .steps').textContent(), /separate median/);
    await end(opened);
  },

  async 'in the demo, the title follows the state, and has none in a hidden tab'({ browser, demo }) {
    const opened = await openPage(browser, `${demo.url}/ui/`);
    const { page } = opened;
    const titled = (pattern) => page.waitForFunction((source) => new RegExp(source).test(document.title), pattern);
    const hide = (value) =>
      page.evaluate((value) => Object.defineProperty(document, 'hidden', { value, configurable: true }) && 0, value);
    await titled('^healthy');
    await hide(true);
    await titled('^Quorate$');
    await hide(false);
    await titled('^healthy');
    for (const member of [2, 3]) demo.say(`stop ${member}`);
    await titled('^(?!healthy).* · Quorate$');
    for (const member of [2, 3]) demo.say(`restart ${member}`);
    await titled('^healthy');
    await end(opened);
  },
};
