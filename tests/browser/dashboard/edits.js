/** People change keys, also when others do so at the same time. */

import { deepEqual, equal } from 'node:assert/strict';
import { type } from '../../harness/browser.js';
import { base64, confirm, end, limits, limitsHash, limitsKey, logIn, picture, putLimits, visit } from './visitor.js';

/** Opens a value to change it. */
async function editLimits(given) {
  await putLimits(given);
  const opened = await visit(given, 'root', limitsHash);
  const { page } = opened;
  await page.getByRole('button', { name: 'Edit' }).click();
  return { opened, page, editor: page.getByRole('textbox', { name: 'Value' }) };
}

export const edits = {
  async 'nothing is saved over what somebody else has saved meanwhile'(given) {
    const { opened, page, editor } = await editLimits(given);
    // A list and an object cannot be joined.
    await type(editor, '["mine"]');
    await given.root.put(limitsKey, limits(1));
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText(/^Someone else saved first/).waitFor();
    equal(await given.root.get(limitsKey), limits(1));
    equal(await editor.inputValue(), '["mine"]', 'typed text is never lost');
    await page.getByRole('button', { name: /^Overwrite revision/ }).click();
    await page.getByRole('button', { name: 'Edit', exact: true }).waitFor();
    equal(await given.root.get(limitsKey), '["mine"]');
    await end(opened);
  },

  async 'two changes of one value are joined, and where both changed a field, somebody chooses'(given) {
    const { opened, page, editor } = await editLimits(given);
    await type(editor, (await editor.inputValue()).replace('8000', '1').replace('false', 'true'));
    await given.root.put(limitsKey, limits(9000).replace('2500', '2'));
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText(/^Someone else saved first/).waitFor();
    const joined = (daily) => ({ daily, single: 2, currencies: ['EUR', 'USD'], paused: true });
    deepEqual(JSON.parse(await editor.inputValue()), joined(1));
    await picture(page, given.shots, 'joined');
    await page.getByRole('button', { name: 'theirs: 9000' }).click();
    deepEqual(JSON.parse(await editor.inputValue()), joined(9000));
    await page.getByRole('button', { name: /^Overwrite revision/ }).click();
    await page.getByRole('button', { name: 'Edit', exact: true }).waitFor();
    equal(await given.root.get(limitsKey), JSON.stringify(joined(9000)));
    await end(opened);
  },

  async 'after going on from their value, only what was changed since then counts as a change'(given) {
    const { opened, page, editor } = await editLimits(given);
    await type(editor, '["mine"]');
    await given.root.put(limitsKey, limits(1));
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('button', { name: 'Edit their value' }).click();
    await page.locator('.theirs', { hasText: /Your version.*mine/ }).waitFor();
    await type(editor, (await editor.inputValue()).replace('false', 'true'));
    // They go back to the value that was there at first.
    await given.root.put(limitsKey, limits(8000));
    await page.getByRole('button', { name: /^Overwrite revision/ }).click();
    await page.getByText(/^Someone else saved first/).waitFor();
    deepEqual(JSON.parse(await editor.inputValue()), { ...JSON.parse(limits(8000)), paused: true });
    await page.getByRole('button', { name: 'Cancel' }).click();
    await end(opened);
  },

  async 'a new key never replaces one that exists, also if its name is changed after a refusal'(given) {
    // Both have the same revision.
    const puts = ['taken/a', 'taken/b'].map((key) => ({ request_put: { key: base64(key), value: base64('theirs') } }));
    await given.root.ask('kv/txn', { success: puts });
    const opened = await visit(given, 'root', '#/keys');
    const { page } = opened;
    await page.getByRole('button', { name: 'New key…' }).click();
    await type(page.getByRole('textbox', { name: 'Value' }), 'mine');
    for (const name of ['taken/a', 'taken/b']) {
      await type(page.getByLabel('New key'), name);
      await page.getByRole('button', { name: 'Create key' }).click();
      await page.getByText('This key already exists. Your value was not saved.').waitFor();
      equal(await given.root.get(name), 'theirs');
    }
    await type(page.getByLabel('New key'), 'taken/c');
    await page.getByRole('button', { name: 'Create key' }).click();
    await page.getByRole('heading', { name: 'taken/c' }).waitFor();
    equal(await given.root.get('taken/c'), 'mine');
    await end(opened);
  },

  async 'a key that somebody changes meanwhile is not deleted, and one that is deleted can be saved again'(given) {
    await putLimits(given);
    const opened = await visit(given, 'root', limitsHash);
    const { page } = opened;
    await page.getByRole('button', { name: 'Delete…' }).click();
    await given.root.put(limitsKey, limits(1));
    await page.getByRole('button', { name: 'Delete key' }).click();
    await page.getByText('The key was modified by someone else. It was not deleted.').waitFor();
    equal(await given.root.get(limitsKey), limits(1));
    await page.getByRole('button', { name: 'Close' }).click();
    await page.locator('.history li').first().getByText('daily: 8000 → 1').waitFor();
    await page.getByRole('button', { name: 'Edit' }).click();
    await type(page.getByRole('textbox', { name: 'Value' }), limits(2));
    await given.root.remove(limitsKey);
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText(/^Someone else deleted this key/).waitFor();
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('button', { name: 'Edit', exact: true }).waitFor();
    equal(await given.root.get(limitsKey), limits(2));
    await end(opened);
  },

  async 'a login that ends costs nobody the typed text'(given) {
    await putLimits(given);
    const opened = await visit(given, 'root', limitsHash);
    const { page } = opened;
    await page.getByRole('button', { name: 'Edit' }).click();
    const editor = page.locator('textarea');
    await type(editor, '{"kept": true}');
    await page.route('**/quorate/cluster?*', (route) =>
      route.fulfill({ status: 401, body: 'etcdserver: invalid auth token\n' }),
    );
    await page.getByRole('heading', { name: 'Your session has expired.' }).waitFor();
    await page.unroute('**/quorate/cluster?*');
    await logIn(page, 'root');
    equal(await editor.inputValue(), '{"kept": true}');
    await page.goto(`${given.cluster.url}/ui/#/members`);
    await page.getByRole('heading', { name: 'Members' }).waitFor();
    await page.goto(`${given.cluster.url}/ui/${limitsHash}`);
    equal(await editor.inputValue(), '{"kept": true}');
    await page.getByRole('button', { name: 'Cancel' }).click();
    await page.getByRole('button', { name: 'Edit', exact: true }).waitFor();
    await end(opened);
  },

  async 'a broken value is not saved'(given) {
    const { opened, page, editor } = await editLimits(given);
    await type(editor, '{"mine": tru}');
    await page.getByText(/^Invalid JSON:/).waitFor();
    equal(await page.getByRole('button', { name: 'Save' }).isDisabled(), true);
    await page.getByRole('button', { name: 'Cancel' }).click();
    await end(opened);
  },

  async 'plain text is joined by line, and keeps its line ends'(given) {
    await given.root.put('hosts', 'a\r\nb\r\nc\r\n');
    const opened = await visit(given, 'root', '#/keys/hosts');
    const { page } = opened;
    await page.getByRole('button', { name: 'Edit' }).click();
    await type(page.getByRole('textbox', { name: 'Value' }), 'mine\nb\nc\n');
    await given.root.put('hosts', 'a\r\nb\r\ntheirs\r\n');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('button', { name: /^Overwrite revision/ }).click();
    await page.getByRole('button', { name: 'Edit', exact: true }).waitFor();
    equal(await given.root.get('hosts'), 'mine\r\nb\r\ntheirs\r\n');
    await end(opened);
  },

  async 'a command line never names another key'(given) {
    for (const key of ['-x', 'nul\0x']) await given.root.put(key, '');
    const opened = await visit(given, 'root', '#/keys/-x');
    await opened.page.getByText(/^quoratectl .* get -- -x$/).waitFor();
    await opened.page.goto(`${given.cluster.url}/ui/#/keys/nul%5Cx00x`);
    await opened.page.getByText('A key that contains a NUL byte cannot be passed on a command line.').waitFor();
    for (const key of ['-x', 'nul\0x']) await given.root.remove(key);
    await end(opened);
  },

  async 'bytes from before a deletion are put back as they were'(given) {
    const { root } = given;
    await root.ask('kv/put', { key: base64('raw'), value: '/wAB' });
    await root.remove('raw');
    await root.put('raw', 'text');
    const opened = await visit(given, 'root', '#/keys/raw');
    const { page } = opened;
    await page.getByRole('button', { name: 'created' }).nth(1).click();
    await confirm(page, page.getByRole('button', { name: 'Restore this value…' }));
    equal((await root.ask('kv/range', { key: base64('raw') })).kvs[0].value, '/wAB');
    await end(opened);
  },
};
