/** People look for keys, and read them with their history. */
import { deepEqual, equal } from 'node:assert/strict';
import { closePage, openPage, type } from '../../harness/browser.js';
import { clientOf } from './cluster.js';
import { base64, end, limits, limitsHash, limitsKey, picture, putLimits, visit } from './visitor.js';

export const keys = {
  async 'a key is found, read and changed with the keyboard, and its history stays'(given) {
    await putLimits(given);
    const opened = await visit(given, 'root', '');
    const { page } = opened;
    // Typed slowly, as on a busy machine, they would be two shortcuts. So both are pressed in one turn of the page.
    await page.evaluate(() => {
      for (const key of ['g', 'k']) document.body.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true }));
    });
    await page.getByRole('treeitem', { name: 'config/' }).waitFor();
    await page.getByRole('tree').focus();
    await page.keyboard.press('Home');
    for (const opened of ['payments/', 'limits']) {
      await page.keyboard.press('ArrowRight');
      await page.getByRole('treeitem', { name: opened }).waitFor();
      await page.keyboard.press('ArrowRight');
    }
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: limitsKey }).waitFor();
    await page.locator('.history li').first().getByText('daily: 5000 → 8000').waitFor();
    await page.getByRole('button', { name: 'Edit' }).click();
    const editor = page.getByRole('textbox', { name: 'Value' });
    await type(editor, (await editor.inputValue()).replace('8000', '9000'));
    await editor.press('Control+Enter');
    await page.locator('.history li').first().getByText('daily: 8000 → 9000').waitFor();
    equal(await given.root.get(limitsKey), limits(9000));
    await picture(page, given.shots, 'keys');
    await page.keyboard.press('Control+k');
    await type(page.getByRole('combobox'), 'config/pay');
    await page.getByRole('option', { name: 'keys with this prefix' }).click();
    await page.getByRole('treeitem', { name: 'config/payments/' }).waitFor();
    equal(await page.getByRole('searchbox').inputValue(), 'config/pay');
    await type(page.getByRole('searchbox'), '');
    await end(opened);
  },

  async 'keys are found by a part or a pattern, and shown as they were'(given) {
    const { root } = given;
    for (const key of ['found/one', 'found/two', 'lost']) await root.put(key, 'old');
    const { header } = await root.put('found/one', 'new');
    await root.remove('found/two');
    const opened = await visit(given, 'root', '#/keys/found%2Fone');
    const { page } = opened;
    const rows = page.getByRole('treeitem');
    const search = page.getByRole('searchbox');
    await type(search, 'und/');
    // There are 0 until the page knows the member, and its revisions.
    await page.getByText(/^1 of [1-9][\d,]* keys$/).waitFor();
    await page.getByRole('slider').fill(String(header.revision - 1));
    await page.getByRole('button', { name: 'Back to now' }).waitFor();
    await rows.nth(1).waitFor();
    deepEqual(await rows.locator('bdi').allTextContents(), ['found/one', 'found/two']);
    await page.getByRole('region', { name: 'Value' }).getByText('old').waitFor();
    equal(await page.getByRole('button', { name: 'Edit' }).count(), 0, 'the past cannot be changed');
    await page.getByRole('button', { name: 'Back to now' }).click();
    await page.getByRole('region', { name: 'Value' }).getByText('new').waitFor();
    await page.getByRole('button', { name: 'regex' }).click();
    await type(search, '(un');
    await page.getByText(/invalid pattern/).waitFor();
    await type(search, '^lo.t$');
    await page.getByRole('treeitem', { name: 'lost' }).waitFor();
    await end(opened);
  },

  async 'a user sees and changes only what its roles allow'(given) {
    const { root } = given;
    await putLimits(given);
    await root.put('other/secret', 'x');
    await root.ask('auth/user/add', { name: 'ada', password: 'ada' });
    await root.ask('auth/role/add', { name: 'config' });
    await root.ask('auth/role/grant', {
      name: 'config',
      perm: { permType: 'READ', key: base64('config/'), range_end: base64('config0') },
    });
    await root.ask('auth/user/grant', { user: 'ada', role: 'config' });
    const opened = await visit(given, 'ada', '#/keys');
    const { page } = opened;
    await page.getByRole('treeitem', { name: 'config/' }).waitFor();
    equal(await page.getByRole('treeitem').count(), 1);
    await page.goto(`${given.cluster.url}/ui/#/keys/other%2Fsecret`);
    await page.getByText('You do not have permission to read this.').waitFor();
    await page.goto(`${given.cluster.url}/ui/${limitsHash}`);
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('etcdserver: permission denied').waitFor();
    await end(opened);
  },

  async 'a key that was just created has an age in its history, and the same time in Watch'({ browser, lone }) {
    const opened = await openPage(browser, `${lone.url}/ui/#/keys`);
    const { page } = opened;
    await page.getByRole('button', { name: 'New key…' }).click();
    await type(page.getByLabel('New key'), 'new');
    await page.getByRole('button', { name: 'Create key' }).click();
    await page.locator('.history').getByText(/ ago$/).waitFor();
    const time = await page
      .locator('.history')
      .getByText(/^\d{4}-.*Z$/)
      .innerText();
    const revision = /revision (\S+)/.exec(await page.locator('.history li').innerText())[1];
    await page.getByRole('link', { name: 'Watch' }).click();
    await type(page.getByLabel('From revision'), revision);
    await page.getByLabel('From revision').press('Enter');
    await page.locator('.tail > button', { hasText: /^\d\d:\d\d:\d\d.*PUTnew/ }).click();
    await page.locator('.detail').getByText(time).waitFor();
    await end(opened);
  },

  async 'older versions that cannot be read are said to be missing, and can be asked for again'({ browser, lone }) {
    const client = await clientOf(lone.url);
    for (let version = 1; version <= 12; version++) await client.put('old', `${version}`);
    const opened = await openPage(browser, `${lone.url}/ui/#/keys/old`);
    const { page } = opened;
    const older = page.getByRole('button', { name: 'Older versions' });
    await older.waitFor();
    await page.route('**/v3/kv/range', (route) =>
      route.fulfill({ status: 503, json: { code: 14, message: 'no leader' } }),
    );
    await older.click();
    await page.locator('.history').getByText('no leader').waitFor();
    await page.unroute('**/v3/kv/range');
    await older.click();
    await page.getByText('created', { exact: true }).waitFor();
    equal(await page.locator('.history li').count(), 12);
    equal(await page.getByText('no leader').count(), 0);
    await closePage(page);
  },
};
