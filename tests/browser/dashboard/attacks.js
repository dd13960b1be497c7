/** What must not happen: each attack that a page in a browser has to expect, tried in a browser. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { createServer } from 'node:http';
import { closePage, openContext, openPage } from '../../harness/browser.js';
import { logIn } from './visitor.js';

const harm = `<img src=x onerror="alert(1)"><script>alert(2)</script>"'><svg onload=alert(3)>\${alert(4)}`;
const base64 = (text) => Buffer.from(text).toString('base64');

/** A page of another site. Resolves with the function that stops it. */
async function otherSite(html) {
  const server = createServer((_, answer) => answer.writeHead(200, { 'Content-Type': 'text/html' }).end(html));
  await new Promise((done) => server.listen(0, '127.0.0.1', done));
  return {
    // Another name is another site, although the address is the same.
    url: `http://localhost:${server.address().port}/`,
    stop() {
      server.closeAllConnections();
      server.close();
    },
  };
}

export const attacks = {
  async 'a key, a value, a role and a user that are scripts are shown as text'({ browser, cluster, root }) {
    await root.put(harm, harm);
    await root.put(harm, JSON.stringify({ [harm]: harm }));
    const opened = await openPage(browser, `${cluster.url}/ui/#/keys/${encodeURIComponent(harm)}`);
    await logIn(opened.page, 'root');
    await opened.page.getByRole('heading', { name: harm }).waitFor();
    // The history is read after the value.
    for (const part of ['.text', '.history']) await opened.page.locator(part).getByText('onerror').first().waitFor();
    await opened.page.locator('.row').first().waitFor();
    deepEqual(opened.faults, []);
    await closePage(opened.page);
    await root.remove(harm);
  },

  async 'a slow request for a key that is a script is shown as text'({ browser, lone }) {
    const opened = await openPage(browser, `${lone.url}/ui/`);
    await opened.page.route('**/quorate/slow', async (route) => {
      const response = await route.fetch();
      const { members } = await response.json();
      members[0].told = [{ endedMs: 0, operation: harm, details: [[harm, harm]], tookMs: 101, steps: [[harm, 101]] }];
      await route.fulfill({ response, json: { members } });
    });
    await opened.page.goto(`${lone.url}/ui/#/slow`);
    await opened.page.getByText('onerror').first().waitFor();
    deepEqual(opened.faults, []);
    await closePage(opened.page);
  },

  async 'an address cannot run a script'({ browser, lone }) {
    const opened = await openPage(browser, `${lone.url}/ui/`);
    for (const hash of [`#/keys/${harm}`, '#/live/javascript:alert(1)', '#/keys/%', '#/constructor/x']) {
      await opened.page.goto(`${lone.url}/ui/${hash}`);
      await opened.page.reload();
      await opened.page.getByRole('navigation').waitFor();
    }
    deepEqual(opened.faults, []);
    await closePage(opened.page);
  },

  async 'no other page can frame it'({ browser, lone }) {
    const site = await otherSite(`<iframe src="${lone.url}/ui/"></iframe>`);
    const context = await openContext(browser);
    const page = await context.newPage();
    const refused = page.waitForEvent('console', (message) => /frame/i.test(message.text()));
    await page.goto(site.url);
    match((await refused).text(), /frame-ancestors|X-Frame-Options/);
    await context.close();
    site.stop();
  },

  async 'another site can use neither the login of a user, nor a member without users'({
    browser,
    cluster,
    lone,
    root,
  }) {
    const context = await openContext(browser);
    const own = await context.newPage();
    await own.goto(`${cluster.url}/ui/`);
    await logIn(own, 'root');
    const site = await otherSite('<title>other</title>');
    const page = await context.newPage();
    await page.goto(site.url);
    const ask = (url, body) =>
      page.evaluate(
        async ([target, content]) => {
          const answer = await fetch(
            target,
            content === undefined ? {} : { method: 'POST', credentials: 'include', body: content },
          ).catch(() => undefined);
          return answer === undefined ? 'blocked' : answer.status;
        },
        [url, body],
      );
    const put = JSON.stringify({ key: base64('config/hacked'), value: base64('x') });
    await ask(`${cluster.url}/v3/kv/put`, put);
    equal(await root.get('config/hacked'), undefined);
    for (const path of ['cluster', 'keys', 'slow', 'configuration']) {
      equal(await ask(`${cluster.url}/quorate/${path}`), 403);
      equal(await ask(`${lone.url}/quorate/${path}`), 403);
    }
    await context.close();
    site.stop();
  },

  async 'a name that was pointed at a member reads nothing (DNS rebinding)'({ browser, cluster, lone, strange }) {
    const context = await openContext(browser);
    const page = await context.newPage();
    const statusAt = async (url) => {
      const rebound = url.replace('127.0.0.1', strange);
      await page.goto(`${rebound}/ui/`);
      return page.evaluate(async (target) => (await fetch(target)).status, `${rebound}/quorate/keys`);
    };
    equal(await statusAt(lone.url), 403);
    // This one has users, and the strange name has no token of them.
    equal(await statusAt(cluster.url), 401);
    await context.close();
  },
};
