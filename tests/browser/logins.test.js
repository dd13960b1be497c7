// Proves: what a tab of the dashboard shows and offers belongs to the present login, permissions and flags.
import { deepEqual, doesNotMatch, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { picture } from '../e2e/diagnosis/pictures.js';
import { duplicateTab, openBrowser, openPage, read, type } from '../harness/browser.js';
import { startMember } from '../harness/member.js';
import { defer } from '../harness/scope.js';
import { clientOf } from './dashboard/cluster.js';
import { base64, logIn } from './dashboard/visitor.js';

/** A member with the users root, ada and bob, and a page of it. Authentication is still off. */
async function start(t, hash) {
  const member = await startMember(t, { flags: ['--ui=on'] });
  const open = await clientOf(member.url);
  await open.ask('auth/role/add', { name: 'app' });
  await open.ask('auth/role/grant', { name: 'app', perm: readWrite('app/', 'app0') });
  for (const [name, role] of Object.entries({ root: 'root', ada: 'app', bob: 'app' })) {
    await open.ask('auth/user/add', { name, password: name });
    await open.ask('auth/user/grant', { user: name, role });
  }
  await open.put('secret/x', 'classified');
  await open.put('app/x', 'ordinary');
  const browser = await openBrowser();
  defer(t, () => browser.close());
  const { page, faults } = await openPage(browser, `${member.url}/ui/#/${hash}`);
  defer(t, () => deepEqual(faults, []));
  const enable = () => open.ask('auth/enable', {}).then(() => clientOf(member.url, 'root'));
  return { member, page, open, enable };
}

const readWrite = (key, end) => ({ permType: 'READWRITE', key: base64(key), range_end: base64(end) });
const loginForm = (page) => page.getByRole('dialog', { name: 'Log in' });
/** Leaves the form's next question, whether authentication is still on, without a response. It then asks no more. */
const holdPolls = (page) => new Promise((held) => page.route('**/quorate/cluster?*', () => held(), { times: 1 }));
const go = (page, name) => page.getByRole('navigation').getByRole('link', { name }).click();

test("a logout or another user's login ends the login of every tab, even of one that was away", async (t) => {
  const { page, enable } = await start(t, 'keys/secret%2Fx');
  await enable();
  await logIn(page, 'root');
  const [second, away] = [await duplicateTab(page), await duplicateTab(page)];
  await second.getByText('classified').first().waitFor();
  await away.goto('about:blank');
  await page.getByRole('button', { name: 'Log out' }).click();
  await away.goBack();
  for (const tab of [page, second, away]) {
    await loginForm(tab).waitFor();
    doesNotMatch(await tab.content(), /classified/);
  }
  for (const tab of [page, second]) await logIn(tab, 'root');
  await read();
  equal(await loginForm(page).count(), 0);
  await logIn(away, 'ada');
  for (const tab of [page, second]) {
    await loginForm(tab).waitFor();
    doesNotMatch(await tab.content(), /classified/);
  }
});

test('the first login clears what was loaded without one', async (t) => {
  const { page, enable } = await start(t, 'console');
  await type(page.getByRole('textbox'), 'get secret/x');
  await page.keyboard.press('Enter');
  await page.getByRole('log').getByText('classified').waitFor();
  await page.goto(page.url().replace('console', 'keys/secret%2Fx'));
  await page.locator('.text', { hasText: 'classified' }).waitFor();
  await enable();
  await logIn(page, 'ada');
  await page.getByRole('treeitem', { name: 'app' }).waitFor();
  doesNotMatch(await page.content(), /classified/);
  await go(page, 'Console');
  equal(await page.getByRole('log').textContent(), '');
});

test('a new permission keeps a draft, and a lost one clears every tab', async (t) => {
  const { page, enable } = await start(t, 'keys/app%2Fx');
  const root = await enable();
  await logIn(page, 'ada');
  const second = await duplicateTab(page);
  await second.locator('.text', { hasText: 'ordinary' }).waitFor();
  await page.getByRole('button', { name: 'Edit' }).click();
  const editor = page.getByRole('textbox', { name: 'Value' });
  await editor.press('End');
  await page.keyboard.type(' draft');
  await root.ask('auth/role/grant', { name: 'app', perm: readWrite('more/', 'more0') });
  await root.ask('auth/user/revoke', { name: 'bob', role: 'app' });
  await read(2.5);
  equal(await editor.inputValue(), 'ordinary draft');
  await root.ask('auth/user/revoke', { name: 'ada', role: 'app' });
  for (const tab of [page, second]) {
    await tab.getByText('You have lost a permission').waitFor();
    doesNotMatch(await tab.content(), /ordinary/);
  }
  await page.getByText('You do not have permission to read this.').waitFor();
  equal(await page.getByRole('textbox', { name: 'What you had typed' }).inputValue(), 'draft');
  doesNotMatch(await page.evaluate('JSON.stringify([sessionStorage, localStorage])'), /ordinary|draft/);
  await picture(page, 'lost-permission');
  await page.getByRole('button', { name: 'Discard' }).click();
  await page.getByText('What you had typed').waitFor({ state: 'detached' });
});

test('the loss of another permission keeps the drafts, and a logout ends them', async (t) => {
  const { page, open, enable } = await start(t, 'keys/secret%2Fx');
  await open.ask('auth/role/grant', { name: 'app', perm: readWrite('secret/', 'secret0') });
  await open.put('app/x', 'a\nb\nc');
  const root = await enable();
  await logIn(page, 'ada');
  await page.locator('.text', { hasText: 'classified' }).waitFor();
  const editor = page.getByRole('textbox', { name: 'Value' });
  await page.getByRole('button', { name: 'New key…' }).click();
  await type(page.getByLabel('New key'), 'app/new');
  await type(editor, 'unborn');
  await page.goto(page.url().replace(/#.*/, '#/keys/app%2Fx'));
  await page.getByRole('button', { name: 'Edit' }).click();
  await type(editor, 'mine\nb\nc');
  await root.put('app/x', 'a\nb\ntheirs');
  await root.ask('auth/role/revoke', { role: 'app', key: base64('secret/'), range_end: base64('secret0') });
  await page.getByText('You have lost a permission').waitFor();
  equal(await editor.inputValue(), 'mine\nb\nc');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByRole('button', { name: /^Overwrite/ }).click();
  await editor.waitFor({ state: 'detached' });
  equal(await root.get('app/x'), 'mine\nb\ntheirs');
  await page.getByRole('link', { name: 'app/new' }).click();
  equal(await editor.inputValue(), 'unborn');
  await page.getByRole('button', { name: 'Log out' }).click();
  await loginForm(page).waitFor();
  await logIn(page, 'ada');
  equal(await editor.inputValue(), '');
});

test("a deleted user's page and dialog are cleared", async (t) => {
  const { page, enable } = await start(t, 'keys/app%2Fx');
  const root = await enable();
  await root.put('app/listed', '');
  await logIn(page, 'ada');
  await page.locator('.text', { hasText: 'ordinary' }).waitFor();
  await page.getByRole('button', { name: 'Delete folder…' }).click();
  await type(page.getByLabel('Folder', { exact: true }), 'app/');
  await page.getByRole('button', { name: 'Preview' }).click();
  await page.getByText('Keys to delete: 2.').waitFor();
  await root.ask('auth/user/delete', { name: 'ada' });
  await loginForm(page).waitFor();
  doesNotMatch(await page.content(), /ordinary|listed|2 keys/);
});

test('a tab becomes read-only when its member restarts without --ui=on', async (t) => {
  const { member, page, open } = await start(t, 'users');
  await page.getByRole('button', { name: 'Add role…' }).click();
  await type(page.getByRole('dialog').getByLabel('Name'), 'late');
  member.flags = [];
  await member.restart();
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').getByText('the dashboard is read-only').waitFor();
  ok(!(await open.ask('auth/role/list', {})).roles.includes('late'));
  await page.getByRole('button', { name: 'Cancel' }).click();
  for (const name of ['Users', 'Leases', 'Maintenance', 'Members']) {
    await go(page, name);
    await page.getByRole('heading', { level: 1, name }).waitFor();
    await page.getByText('Read-only. To make changes here').waitFor();
    equal(await page.getByRole('button', { name: /(?<!snapshot)…/ }).count(), 0);
  }
  await picture(page, 'read-only');
});

test('the login form covers an open dialog, which keeps its text', async (t) => {
  const { member, page, enable } = await start(t, 'keys');
  await enable();
  await logIn(page, 'ada');
  await page.getByRole('button', { name: 'Delete folder…' }).click();
  const folder = page.getByLabel('Folder', { exact: true });
  await type(folder, 'app/');
  await member.restart();
  await loginForm(page).waitFor();
  for (const key of ['Escape', 'Escape', 'Control+k']) await page.keyboard.press(key);
  await picture(page, 'login-over-dialog');
  await type(loginForm(page).getByLabel('Password'), 'ada');
  await page.keyboard.press('Enter');
  await loginForm(page).waitFor({ state: 'detached' });
  equal(await folder.inputValue(), 'app/');
  await folder.and(page.locator(':focus')).waitFor();
  await page.getByRole('button', { name: 'Preview' }).click();
  await page.getByText('Keys to delete: 1.').waitFor();
  await member.restart();
  await loginForm(page).getByRole('button', { name: 'Log out' }).click();
  await page.getByText('Authentication required').waitFor();
  doesNotMatch(await page.content(), /app\/x/);
});

test('a job that a logout interrupts leaves a notice', async (t) => {
  const { page, enable } = await start(t, 'keys/app%2Fx');
  await enable();
  await logIn(page, 'root');
  const second = await duplicateTab(page);
  await page.getByRole('button', { name: 'Copy or rename…' }).click();
  await type(page.getByLabel('Destination'), 'app/y');
  await page.getByRole('button', { name: 'Preview' }).click();
  await page.getByText('Keys: 1').waitFor();
  await page.route('**/v3/kv/txn', () => {});
  await page.getByRole('dialog').getByRole('button', { name: 'Copy', exact: true }).last().click();
  await page.getByText('0 / 1').waitFor();
  await second.getByRole('button', { name: 'Log out' }).click();
  await loginForm(page).getByText('has interrupted a job').waitFor();
  await picture(page, 'interrupted-job');
  await loginForm(second).waitFor();
  equal(await second.getByText('has interrupted a job').count(), 0);
});

test('the login form leaves once authentication is off', async (t) => {
  const { page, open, enable } = await start(t, 'keys');
  const root = await enable();
  await loginForm(page).waitFor();
  await root.ask('auth/disable', {});
  await page.getByRole('treeitem', { name: 'secret/' }).waitFor();
  await open.ask('auth/enable', {});
  await logIn(page, 'ada');
  const again = await clientOf(new URL(page.url()).origin, 'root');
  await again.ask('auth/user/changepw', { name: 'ada', password: 'other' });
  await page.getByText('Your session has expired.').waitFor();
  await again.ask('auth/disable', {});
  await page.getByRole('treeitem', { name: 'secret/' }).waitFor();
  equal(await page.getByRole('button', { name: 'Log out' }).count(), 0);
});

test('a login lets the user in if authentication has just been turned off', async (t) => {
  const { page, enable } = await start(t, 'keys');
  const root = await enable();
  await loginForm(page).waitFor();
  await holdPolls(page);
  await root.ask('auth/disable', {});
  await logIn(page, 'ada');
  await page.getByRole('treeitem', { name: 'secret/' }).waitFor();
});

test('a login works after a start that the tab has waited for', async (t) => {
  const { page, enable } = await start(t, 'keys');
  await enable();
  await loginForm(page).waitFor();
  await holdPolls(page);
  const starting = { json: { canChange: true, startup: { waitsFor: 'election' } } };
  await page.route('**/settings.json', (route) => route.fulfill(starting), { times: 1 });
  await page.route('**/authenticate', (route) => route.abort(), { times: 1 });
  for (const label of ['Name', 'Password']) await type(page.getByLabel(label), 'ada');
  for (const error of ['The member did not respond.', 'This member is starting.']) {
    await page.keyboard.press('Enter');
    await loginForm(page).getByText(error).waitFor();
  }
  await logIn(page, 'ada');
});
