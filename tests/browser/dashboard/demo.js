/**
 * A new user runs `quorate dev --demo` and kills the leader. With `--shots`, the demo first runs for a minute, and
 * `demo-minute-dark.png` is the README's picture, for which a font with Chinese characters must be installed:
 *
 *     node tests/browser/dashboard/run.js --only 'the demo' --shots tmp && cp tmp/demo-minute-dark.png docs/images/dashboard.png
 */
import { deepEqual, doesNotMatch, equal } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { openPage } from '../../harness/browser.js';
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
};
