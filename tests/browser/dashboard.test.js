// Proves: the built dashboard works in a real browser against a real member, under its content security policy.
import { deepEqual, equal, match } from 'node:assert/strict';
import { after, test } from 'node:test';
import { closePage, openBrowser, openPage, type } from '../harness/browser.js';
import { startMember } from '../harness/member.js';
import { defer } from '../harness/scope.js';

const file = { after };
const member = await startMember(file, { name: 'alpha', flags: ['--ui=on'] });
const etcd = member.connect();
const browser = await openBrowser();
defer(file, () => browser.close());

const noLimit = { timeoutMs: 0 };

/** Runs `use` on a fresh page. Errors in the page are reported even if `use` fails, because they are its likely cause. */
async function visit(hash, use) {
  const { page, faults, consoleErrors } = await openPage(browser, `${member.url}/ui/#/${hash}`);
  const checkErrors = () => deepEqual([...faults, ...consoleErrors], []);
  try {
    checkErrors();
    await use(page);
  } finally {
    await closePage(page);
    checkErrors();
  }
}

test('the page loads under a content security policy, and shows the member', async () => {
  const response = await fetch(`${member.url}/ui/`);
  await response.arrayBuffer();
  match(response.headers.get('content-security-policy') ?? '', /default-src 'none'/);
  await visit('live', async (page) => {
    // The verdict depends on the speed of the disk. Each verdict on a member that leads has its name.
    await page.getByRole('heading', { level: 1, name: /alpha/ }).waitFor();
    await page.getByRole('navigation').getByRole('link', { name: 'Members' }).click();
    await page.getByRole('columnheader', { name: 'alpha' }).waitFor();
  });
});

test('a key that a client puts appears, and an edit of it reaches the store', async () => {
  await etcd.put('first', '', noLimit);
  await visit('keys', async (page) => {
    await page.getByRole('treeitem', { name: 'first' }).waitFor();
    await etcd.put('greeting', 'hello', noLimit);
    await page.getByRole('treeitem', { name: 'greeting' }).click();
    await page.getByRole('button', { name: 'Edit' }).click();
    const editor = page.getByRole('textbox', { name: 'Value' });
    equal(await editor.inputValue(), 'hello');
    await type(editor, 'grüß dich');
    await page.getByRole('button', { name: 'Save' }).click();
    await editor.waitFor({ state: 'detached' });
    equal((await etcd.get('greeting', noLimit))?.text(), 'grüß dich');
  });
});

test('a value with markup stays text', async () => {
  const markup = '<img src=x onerror="alert(1)"><script>alert(2)</script><b>bold</b> &amp;';
  await etcd.put('markup', markup, noLimit);
  await visit('keys/markup', async (page) => {
    const value = page.locator('.text', { hasText: 'bold' });
    equal(await value.textContent(), markup);
    equal(await page.locator('main').locator('img, script').count(), 0);
  });
});

test('characters that would reverse text are shown as escapes, and survive an edit', async () => {
  await etcd.put('reversed', 'a\u202eb', noLimit);
  await etcd.put('key\u202e', '', noLimit);
  await visit('keys/reversed', async (page) => {
    await page.getByRole('treeitem', { name: 'key\\xe2\\x80\\xae' }).waitFor();
    await page.locator('.text', { hasText: 'a\\u202eb' }).waitFor();
    await page.getByRole('button', { name: 'Edit' }).click();
    equal(await page.getByRole('textbox', { name: 'Value' }).inputValue(), 'a\u202eb');
  });
});

test('the console runs commands of quoratectl', async () => {
  await visit('console', async (page) => {
    await type(page.getByRole('textbox'), 'put typed/key 1\nls typed');
    await page.keyboard.press('Enter');
    await page
      .getByRole('log')
      .filter({ hasText: /OK.*NAME.*typed\/key/s })
      .waitFor();
  });
});
