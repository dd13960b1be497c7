// Proves: the pages for members, users and maintenance offer nothing that must fail, and show names and keys as they are.
import { deepEqual, doesNotMatch, equal } from 'node:assert/strict';
import { after, test } from 'node:test';
import { picture } from '../e2e/diagnosis/pictures.js';
import { openBrowser, openPage, read, type } from '../harness/browser.js';
import { freePort, startMember } from '../harness/member.js';
import { defer } from '../harness/scope.js';
import { clientOf } from './dashboard/cluster.js';
import { logIn } from './dashboard/visitor.js';

const file = { after };
const member = await startMember(file, { name: 'm1', flags: ['--ui=on', '--bcrypt-cost=4'] });
const client = await clientOf(member.url);
const browser = await openBrowser();
defer(file, () => browser.close());
const { page } = await openPage(browser, `${member.url}/ui/`);
const dialog = page.getByRole('dialog');
const button = (name) => page.locator('main').getByRole('button', { name });
const submit = () => dialog.locator('[type=submit]:not([aria-disabled=true])').click();
const sees = (text) => page.getByText(text).first().waitFor();

async function open(hash) {
  await page.goto(`${member.url}/ui/#/${hash}`);
  await page.reload();
}

test('a compaction with nothing to compact says so', async () => {
  await open('maintenance');
  await read();
  await button('Compact history…').click();
  const { header } = await client.put('a', '');
  await client.ask('kv/compaction', { revision: header.revision });
  await submit();
  await sees('The history is already compacted.');
});

test('an alarm that is left over is not blamed on the database', async () => {
  const alarm = { memberID: '65261', alarm: 'NOSPACE' };
  await client.ask('maintenance/alarm', { action: 'ACTIVATE', ...alarm });
  await open('live');
  await page.getByRole('heading', { name: 'Writes are rejected' }).waitFor();
  doesNotMatch(await page.locator('.verdict, .remedy').allInnerTexts().then(String), /feed|compact|is full/i);
  await sees(/^1 of \d+ failing/);
  await picture(page, 'left-over');
  await page.getByRole('link', { name: 'Fix in the dashboard' }).click();
  await button('Disarm alarms…').click();
  await submit();
  await sees('No active alarms.');
});

test('the only voter cannot be removed, and an added member has its name', async () => {
  await open('members');
  await type(page.getByLabel('Name'), 'spare');
  await type(page.getByLabel('Peer URL'), `http://127.0.0.1:${await freePort()}`);
  await type(page.getByLabel('Client URL'), `http://127.0.0.1:${await freePort()}`);
  await button('Add as learner').click();
  await page.getByRole('columnheader', { name: 'spare' }).waitFor();
  await page.getByRole('cell', { name: 'spare was added.' }).waitFor();
  deepEqual(await button(/^Remove/).allTextContents(), ['Remove spare…']);
  await picture(page, 'added');
  await button('Remove spare…').click();
  await submit();
  await page.getByRole('columnheader', { name: 'spare' }).waitFor({ state: 'detached' });
});

test('a link leads to the events', async () => {
  await open('live');
  await page.getByRole('link', { name: 'Events' }).click();
  await page.locator('section:focus', { hasText: 'Alarm NOSPACE was disarmed.' }).waitFor();
});

test('a grant on one key does not look like one on a prefix', async () => {
  for (const name of ['app', 'app ', 'app\u200b']) await client.ask('auth/role/add', { name });
  await open('users');
  await page.getByRole('button', { name: 'Grant… app', exact: true }).click();
  await type(dialog.getByLabel('Key'), 'app/w/* ');
  await dialog.getByText('read app/w/*\\x20 (this key only)').waitFor();
  await submit();
  await page.getByRole('cell', { name: 'read app/w/*\\x20 (this key only)' }).waitFor();
  deepEqual(await page.getByRole('rowheader').allInnerTexts(), ['app', 'app\\x20', 'app\\xe2\\x80\\x8b']);
  await picture(page, 'grants');
});

test('root keeps its account and its role while authentication is enabled', async () => {
  await client.ask('auth/user/add', { name: 'root', password: 'root' });
  await client.ask('auth/user/grant', { user: 'root', role: 'root' });
  await open('users');
  await button('Delete… root').waitFor();
  await open('live');
  await client.ask('auth/enable', {});
  await logIn(page, 'root');
  await open('users');
  await sees('Authentication is enabled.');
  await button('Roles… root').click();
  equal(await dialog.getByRole('option', { name: 'revoke root' }).count(), 0);
  await page.keyboard.press('Escape');
  equal(await button('Delete… root').count(), 0);
});
