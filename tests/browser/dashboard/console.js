/** People type commands into the page. */

import { deepEqual, equal } from 'node:assert/strict';
import { closePage, openPage, type } from '../../harness/browser.js';
import { base64, end, picture, visit } from './visitor.js';

async function run(page, line, answer) {
  await type(page.getByRole('textbox', { name: 'quoratectl' }), line);
  await page.getByRole('button', { name: 'Run' }).click();
  await page.getByRole('log').filter({ hasText: answer }).waitFor();
  // It takes the next line when it has answered.
  await page.getByRole('button', { name: 'Run' }).waitFor();
}

export const commands = {
  async 'the console runs commands of quoratectl, with the rights of its user and of the page'(given) {
    const opened = await visit(given, 'root', '#/console');
    await run(opened.page, 'put typed "a b"', /OK/);
    equal(await given.root.get('typed'), 'a b');
    await run(opened.page, 'member list -w table', 'IS LEARNER');
    await run(opened.page, 'endpoint status -w table', 'RAFT APPLIED INDEX');
    await run(opened.page, 'endpoint health', 'is healthy');
    await run(opened.page, 'endpoint hashkv --endpoints 127.0.0.1:1', 'the console can only connect to');
    await run(opened.page, 'alarm list', '$ quoratectl alarm list');
    const { ID } = await given.root.ask('lease/grant', { TTL: '600' });
    await given.root.ask('kv/put', { key: base64(`typed-lock/${BigInt(ID).toString(16)}`), lease: ID });
    await run(opened.page, 'locks typed-lock', /STATE.*typed-lock/s);
    await given.root.ask('lease/revoke', { ID });
    await run(opened.page, 'snapshot save a', 'snapshot does not work in the console');
    await run(opened.page, 'role add typist', 'Role typist created');
    await run(opened.page, 'role grant-permission typist read typed', 'Role typist updated');
    await run(opened.page, 'user add tim:tim', 'User tim created');
    await run(opened.page, 'user grant-role tim typist', 'Role typist is granted to user tim');
    await picture(opened.page, given.shots, 'console');
    await end(opened);
    const other = await visit(given, 'tim', '#/console');
    await run(other.page, 'etcdctl get typed', 'a b');
    await run(other.page, 'del typed', 'permission denied');
    await end(other);
    const shown = await openPage(given.browser, 'about:blank');
    await shown.page.route('**/ui/settings.json', (route) => route.fulfill({ json: { canChange: false } }));
    await shown.page.goto(`${given.lone.url}/ui/#/console`);
    await run(shown.page, 'put a b', 'the dashboard is read-only');
    await closePage(shown.page);
  },

  async 'pasted lines run up to one that fails, and none runs that was meant for a shell or another cluster'(given) {
    const { root } = given;
    const opened = await visit(given, 'root', '#/console');
    const { page } = opened;
    await run(
      page,
      `# two\nETCDCTL_API=3 etcdctl put "p/"1 \\\n 'a\nb'\nput\nput p/2 x`,
      'remaining commands were not run',
    );
    await run(page, 'put p/2 x | jq', '| requires a shell');
    await run(page, 'put p/2 "x', 'Unclosed "');
    await run(page, '--endpoints=127.0.0.1:1 put p/2 x', 'the console can only connect to');
    await run(page, '--user nobody:wrong put p/2 x', '--user does not work in the console');
    // The two seconds in which a deletion can be interrupted last until it is.
    await page.evaluate(() => {
      const usual = globalThis.setTimeout;
      globalThis.setTimeout = (then, ms) => (ms === 2000 ? 0 : usual(then, ms));
    });
    await type(page.getByRole('textbox', { name: 'quoratectl' }), 'del p/ p0');
    await page.keyboard.press('Enter');
    await page.getByText('Please interrupt').waitFor();
    await page.keyboard.press('Control+c');
    await page.getByText('Stopped.').waitFor();
    deepEqual([await root.get('p/1'), await root.get('p/2')], ['a\nb', undefined]);
    await end(opened);
  },
};
