/** What people do with the pages that show the cluster, its members and its users. */
import { equal, rejects } from 'node:assert/strict';
import { createServer, request } from 'node:http';
import { closePage, openPage, type } from '../../harness/browser.js';
import { clientOf } from './cluster.js';
import { told } from './troubles.js';
import { base64, confirm, end, logIn, picture, putLimits, visit } from './visitor.js';

export const pages = {
  async 'the first page shows who leads, and a write on its way'(given) {
    await putLimits(given);
    const opened = await visit(given, 'root', '');
    const { page } = opened;
    await page.getByRole('heading', { name: /^Healthy\. m[123] is the leader\.$/ }).waitFor();
    await page.getByRole('img', { name: /^committed after [\d.]+ ms: on 2 of 3 members\./ }).waitFor();
    equal(await page.locator('.lane').count(), 3);
    await page.locator('.checks details').nth(9).waitFor();
    await page.locator('.checks').getByText('Old revisions').waitFor();
    await picture(page, given.shots, 'live');
    await end(opened);
  },

  async 'a page that may only show offers no changes'({ browser, lone }) {
    const opened = await openPage(browser, 'about:blank');
    const { page } = opened;
    await page.route('**/ui/settings.json', (route) => route.fulfill({ json: { canChange: false } }));
    for (const [hash, shown] of [
      ['members', 'Members'],
      ['maintenance', 'Maintenance'],
      ['users', 'Users and roles'],
      ['keys', 'Keys'],
    ]) {
      await page.goto(`${lone.url}/ui/#/${hash}`);
      await page.getByRole('heading', { name: shown, exact: true }).waitFor();
      // Exports and snapshots change nothing.
      equal(await page.getByRole('button', { name: /(?<!Export|snapshot)…/ }).count(), 0);
    }
    await page.getByText('Read-only. To edit keys, start the member with --ui=on.').waitFor();
    await closePage(page);
  },

  async 'a shell reads the command of a watch, whatever the key'({ browser, lone }) {
    const opened = await openPage(browser, `${lone.url}/ui/#/watch`);
    const { page } = opened;
    await page.getByText(`quoratectl --endpoints=${lone.url} watch --prefix '' --prev-kv`).waitFor();
    await type(page.getByRole('searchbox'), "it's");
    await page.getByRole('searchbox').press('Enter');
    await page.getByText(String.raw` watch --prefix 'it'\''s' --prev-kv`).waitFor();
    await end(opened);
  },

  async 'only new figures are asked for, even if the clock of the browser is wrong'({ browser, lone }) {
    const { page } = await openPage(browser, 'about:blank');
    await page.clock.setFixedTime(Date.now() + 3_600_000);
    const whole = page.waitForRequest(/quorate\/cluster$/);
    await page.goto(`${lone.url}/ui/`);
    await whole;
    await page.waitForRequest(/quorate\/cluster\?seconds=10&/);
    await closePage(page);
  },

  async 'the configuration of all members stands side by side, for root alone'(given) {
    const opened = await visit(given, 'root', '#/configuration');
    const { page } = opened;
    const row = page.getByRole('row').filter({ has: page.getByText('advertise-client-urls', { exact: true }) });
    await row.getByText(given.cluster.url, { exact: true }).waitFor();
    // A busy member may miss the first question.
    await row.getByText('--advertise-client-urls', { exact: true }).nth(2).waitFor();
    await type(page.getByRole('searchbox'), 'quota-backend');
    await page.getByText('default', { exact: true }).first().waitFor();
    await end(opened);
    await given.root.ask('auth/user/add', { name: 'eve', password: 'eve' });
    const other = await visit(given, 'eve', '#/configuration');
    await other.page.getByText('Viewing this requires the root role.').waitFor();
    await other.page.goto(`${given.cluster.url}/ui/#/slow`);
    await other.page.getByText('Viewing this requires the root role.').waitFor();
    await end(other);
  },

  async 'users and roles are made on the page, and count at once'(given) {
    const opened = await visit(given, 'root', '#/users');
    const { page } = opened;
    await confirm(page, page.getByRole('button', { name: 'Add user…' }), { Name: 'bob', Password: 'bob' });
    await confirm(page, page.getByRole('button', { name: 'Add role…' }), { Name: 'jobs' });
    const row = (name) => page.getByRole('row').filter({ has: page.getByRole('rowheader', { name, exact: true }) });
    await confirm(page, row('jobs').getByRole('button', { name: /Grant…/ }), {
      Access: 'READWRITE',
      Key: 'jobs/*',
    });
    await confirm(page, row('bob').getByRole('button', { name: /Roles…/ }), { Role: 'jobs' });
    await row('bob').getByRole('cell', { name: 'jobs', exact: true }).waitFor();
    await page.getByLabel('User', { exact: true }).selectOption('bob');
    await type(page.getByRole('textbox', { name: 'Key' }), 'jobs/1');
    await page.getByText('The role jobs allows this access.').waitFor();
    const bob = await clientOf(given.cluster.url, 'bob');
    await bob.put('jobs/1', 'x');
    await rejects(bob.put('other', 'x'), /permission denied/);
    await picture(page, given.shots, 'users');
    await end(opened);
  },

  async 'changes appear as they happen, and locks with those who wait'(given) {
    const { root } = given;
    const opened = await visit(given, 'root', '#/watch');
    const { page } = opened;
    await page.getByText('Still watching.').waitFor();
    // The watch begins a little after the page is there, so it may miss the first changes.
    const change = page.getByRole('button', { name: 'jobs/2' });
    while ((await change.count()) === 0) await root.put('jobs/2', String(Date.now()));
    await change.first().click();
    await page.getByRole('link', { name: 'View history' }).waitFor();
    for (const name of ['first', 'second']) {
      const { ID } = await root.ask('lease/grant', { TTL: '600' });
      const key = `locks/nightly/${BigInt(ID).toString(16)}`;
      await root.ask('kv/put', {
        key: Buffer.from(key).toString('base64'),
        value: Buffer.from(name).toString('base64'),
        lease: ID,
      });
    }
    await page.goto(`${given.cluster.url}/ui/#/leases`);
    const queueIs = (text) =>
      page.waitForFunction(
        (wanted) => [...document.querySelectorAll('.queue bdi')].map((who) => who.textContent).join('') === wanted,
        text,
      );
    await queueIs('firstsecond');
    await confirm(page, page.getByRole('button', { name: 'Release…' }));
    await queueIs('second');
    await end(opened);
  },

  async 'Release takes only the lock that it names, and says what goes with it'(given) {
    const { root } = given;
    const encoded = (text) => Buffer.from(text).toString('base64');
    const take = async (name, ID) => {
      ID ??= (await root.ask('lease/grant', { TTL: '600' })).ID;
      await root.ask('kv/put', { key: encoded(`${name}/${BigInt(ID).toString(16)}`), lease: ID });
      return ID;
    };
    // More nested locks than the first page has keys.
    const inner = [];
    for (let i = 0; i < 20; i++) inner.push(await take(`batch/${i}`));
    const outer = await take('batch');
    await take('companion', outer);
    const opened = await visit(given, 'root', '#/leases');
    const { page } = opened;
    const row = page.getByRole('row').filter({ has: page.getByRole('rowheader', { name: 'batch', exact: true }) });
    await row.getByText('Go clients wait for the older key batch/0/').waitFor();
    await row.getByRole('button', { name: 'Release…' }).click();
    await page
      .getByRole('status')
      .filter({ hasText: /will be deleted: 2\..*companion\// })
      .waitFor();
    await take('later', outer);
    await page.getByRole('button', { name: 'Revoke lease' }).click();
    await page.getByText('Nothing was done, because this changed').waitFor();
    await page.keyboard.press('Escape');
    await row.getByRole('button', { name: 'Release…' }).click();
    await page
      .getByRole('status')
      .filter({ hasText: /will be deleted: 3\..*companion\/.*later\// })
      .waitFor();
    await page.getByRole('button', { name: 'Revoke lease' }).click();
    await row.waitFor({ state: 'detached' });
    // Revoking a lease that is gone would fail.
    for (const ID of inner) equal(typeof (await root.ask('lease/revoke', { ID })).header, 'object');
    await end(opened);
  },

  async 'a full member is freed on the page'({ browser, lone }) {
    const client = await clientOf(lone.url);
    const value = 'x'.repeat(100_000);
    const fill = async () => {
      for (;;) await client.put('big', value);
    };
    const opened = await openPage(browser, `${lone.url}/ui/`);
    const { page } = opened;
    await page.locator('.checks').waitFor();
    await rejects(fill(), /database space exceeded/);
    await told(page, 'Out of space. Writes are rejected.', 'Fix in the dashboard');
    await page.getByRole('link', { name: 'Fix in the dashboard' }).click();
    for (const [name, result] of [
      ['Compact history', /^Compacted the history before revision \d+\.$/],
      // The member also frees compacted space by itself, and may be faster than the click.
      ['Defragment', /^Defragmented\. The database had .* [KM]iB, and now has .* KiB\.$/],
    ]) {
      await page.getByRole('button', { name }).click();
      await page.getByRole('dialog').getByRole('button', { name }).click();
      await page.getByText(result).waitFor();
      await page.getByRole('button', { name: 'Close' }).click();
    }
    await confirm(page, page.getByRole('button', { name: 'Disarm alarms…' }));
    await page.goto(`${lone.url}/ui/#/live`);
    await page.getByRole('heading', { name: /^Healthy/ }).waitFor();
    await client.put('small', 'x');
    await end(opened);
  },

  async 'it works below the path of a proxy'(given) {
    const { port } = new URL(given.cluster.url);
    const proxy = createServer((asked, answer) => {
      const passed = request(
        {
          port,
          host: '127.0.0.1',
          method: asked.method,
          path: asked.url.replace('/deep/etcd', ''),
          headers: asked.headers,
        },
        (found) => {
          answer.writeHead(found.statusCode, found.headers);
          found.pipe(answer);
        },
      );
      asked.pipe(passed);
    });
    await new Promise((done) => proxy.listen(0, '127.0.0.1', done));
    const opened = await openPage(given.browser, `http://127.0.0.1:${proxy.address().port}/deep/etcd/ui`);
    await logIn(opened.page, 'root');
    await opened.page.getByRole('heading', { name: /^Healthy/ }).waitFor();
    await end(opened);
    proxy.closeAllConnections();
    proxy.close();
  },

  async 'it speaks Chinese to those who do'(given) {
    const { page, faults } = await openPage(given.browser, `${given.cluster.url}/ui/`, { locale: 'zh-CN' });
    await type(page.getByLabel('用户名'), 'root');
    await type(page.getByLabel('密码'), 'root');
    await page.getByRole('button', { name: '登录' }).click();
    await page.getByRole('heading', { name: /一切正常/ }).waitFor();
    await picture(page, given.shots, 'chinese');
    await end({ page, faults });
  },

  async 'a lost leader is replaced before the eyes of the operator'(given) {
    const opened = await visit(given, 'root', '');
    const { page } = opened;
    const title = await page.getByRole('heading', { name: /^Healthy\. m[123] is the leader\.$/ }).textContent();
    const [old] = /m\d/.exec(title);
    const gone = old === 'm1' ? 'm3' : old;
    given.cluster.say(`kill ${gone}`);
    await page.getByRole('heading', { name: `No response from ${gone}.` }).waitFor();
    await page.getByText('one more failure will block writes.').waitFor();
    await picture(page, given.shots, 'trouble');
    given.cluster.say(`restart ${gone}`);
    await page.getByRole('heading', { name: /^Healthy/ }).waitFor();
    await end(opened);
  },

  async 'a watch shows a deletion of more keys than a call can have arguments'({ browser, lone }) {
    const { page } = await openPage(browser, 'about:blank');
    const events = Array(200_000).fill({ type: 'DELETE', kv: { key: base64('gone'), mod_revision: '9' } });
    await page.route('**/v3/watch', (route) => route.fulfill({ body: `${JSON.stringify({ result: { events } })}\n` }), {
      times: 1,
    });
    await page.goto(`${lone.url}/ui/#/watch`);
    await page.getByText('gone').first().waitFor();
    await closePage(page);
  },
};
