/** What the first page says when something goes wrong with a real cluster. How long it took is printed, not judged. */
import { doesNotMatch, equal } from 'node:assert/strict';
import { closePage, openPage } from '../../harness/browser.js';
import { clientOf } from './cluster.js';

/** Opens the page of member `i`, and waits until all is well. */
async function pageOf({ browser, troubled }, i) {
  const opened = await openPage(browser, `${troubled.urls[i]}/ui/`);
  await opened.page.getByRole('heading', { name: /^Healthy/ }).waitFor();
  return opened.page;
}

export async function told(page, title, remedy) {
  const beganMs = performance.now();
  // A locator would look only twice a second.
  await page.waitForFunction((wanted) => document.querySelector('h1')?.textContent.match(wanted) != null, title);
  console.log(`        "${title}" after ${((performance.now() - beganMs) / 1000).toFixed(1)} s`);
  await page.locator('.remedy:not(.note)').getByText(remedy).waitFor();
}

/** Each disk must have something to write. */
function write({ troubled }) {
  const clients = troubled.urls.map((url) => clientOf(url));
  const timer = setInterval(() => {
    for (const client of clients) void client.then((each) => each.put('beat', String(Date.now()))).catch(() => {});
  }, 50);
  return () => clearInterval(timer);
}

export const troubles = {
  async 'a member that was killed is named, with its last known state'(given) {
    const { troubled } = given;
    const leader = await troubled.leader();
    const [other] = [0, 1, 2].filter((i) => i !== leader);
    const page = await pageOf(given, other);
    const name = `m${leader + 1}`;
    await troubled.kill(leader);
    await told(page, `No response from ${name}.`, `Start ${name}`);
    await page.goto(`${troubled.urls[other]}/ui/#/members`);
    await page.getByRole('columnheader', { name }).waitFor();
    const column = await page.getByRole('columnheader').allTextContents();
    const behind = page.getByRole('row', { name: 'Behind the leader' }).getByRole('cell');
    // The new leader has never heard from it.
    equal(await behind.nth(column.indexOf(name)).textContent(), '–');
    await troubled.start(leader);
    await page.goto(`${troubled.urls[other]}/ui/#/live`);
    await page.getByRole('heading', { name: /^Healthy/ }).waitFor();
    await closePage(page);
  },

  async 'a follower that still names its dead leader does not promise a quorum'(given) {
    const { troubled } = given;
    const leader = await troubled.leader();
    const killed = [leader, (leader + 1) % 3];
    const page = await pageOf(given, (leader + 2) % 3);
    const said = await page.evaluateHandle(() => {
      const texts = [];
      const note = () => texts.push(document.querySelector('main').textContent);
      new MutationObserver(note).observe(document.body, { subtree: true, childList: true, characterData: true });
      return texts;
    });
    await Promise.all(killed.map((i) => troubled.kill(i)));
    await told(page, 'cannot reach any other member.', 'Open its dashboard:');
    doesNotMatch((await said.jsonValue()).join(), /1 of 3 voting members|runs etcd/);
    for (const i of killed) await troubled.start(i);
    await page.getByRole('heading', { name: /^Healthy/ }).waitFor();
    await closePage(page);
  },

  async 'a leader that is cut off is missed by the others, and says so itself'(given) {
    const { troubled } = given;
    const leader = await troubled.leader();
    const other = (leader + 1) % 3;
    const [own, others] = await Promise.all([pageOf(given, leader), pageOf(given, other)]);
    troubled.cutOff(leader);
    const name = `m${leader + 1}`;
    await Promise.all([
      told(own, `${name} cannot reach any other member.`, 'Open its dashboard:'),
      told(others, `No response from ${name}.`, `Start ${name}`),
    ]);
    equal(await own.getByRole('link', { name: `m${other + 1}` }).getAttribute('href'), `${troubled.urls[other]}/ui/`);
    troubled.heal();
    for (const page of [own, others]) {
      await page.getByRole('heading', { name: /^Healthy/ }).waitFor();
      await closePage(page);
    }
  },

  async 'a disk that is slow, or does not answer at all, is found'(given) {
    const { troubled } = given;
    const stop = write(given);
    const slow = ((await troubled.leader()) + 1) % 3;
    const page = await pageOf(given, (slow + 1) % 3);
    for (const delayMs of [300, 8000]) {
      troubled.slowDisk(slow, delayMs);
      await told(page, `The disk of m${slow + 1} is slow.`, 'iostat -x 1');
      troubled.slowDisk(slow, 0);
      await page.getByRole('heading', { name: /^Healthy/ }).waitFor();
    }
    stop();
    await closePage(page);
  },

  async 'members whose data differ are the worst there is'(given) {
    const page = await pageOf(given, 0);
    await page.route('**/quorate/cluster?*', async (route) => {
      const response = await route.fetch();
      const found = await response.json();
      const hashes = Object.fromEntries(found.members.map(({ id, name }) => [id, name === 'm2' ? 1 : 2]));
      await route.fulfill({ response, json: { ...found, compared: { revision: 7, hashes } } });
    });
    await told(page, 'Data on m2 differs from the rest of the cluster.', 'Replace m2 with a new member');
    await closePage(page);
  },

  async 'a database that will soon be full is told before it is'(given) {
    const page = await pageOf(given, 0);
    const [quotaBytes, now] = [1e9, Math.floor(Date.now() / 1000)];
    // A megabyte a second, and ten minutes are left.
    const sizeAt = (second) => quotaBytes - (600 + now - second) * 1e6;
    await page.route('**/quorate/cluster*', async (route) => {
      const response = await route.fetch();
      const found = await response.json();
      for (const { view } of found.members) {
        // A busy member may miss a question.
        if (view === null) continue;
        const { sizeBytes, last } = view.seconds;
        view.seconds.sizeBytes = sizeBytes.map((_, i) => sizeAt(last - sizeBytes.length + 1 + i));
        Object.assign(view, { quotaBytes, sizeBytes: sizeAt(last) });
      }
      await route.fulfill({ response, json: found });
    });
    await page.reload();
    await told(page, /^Out of space in \d+ min\.$/, 'Reclaim space from old revisions');
    await closePage(page);
  },
};
