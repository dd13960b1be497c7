/**
 * An operator uses every page and every action, with the keyboard alone: first without users in the dark theme, then with
 * users in the light one. Each question must show its command line, and axe must find no serious fault anywhere.
 */
import { deepEqual, equal, fail } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { connect } from '../../../dist/client/index.js';
import { queue } from '../../../dist/recipes/index.js';
import { openPage } from '../../harness/browser.js';
import { putCompany } from '../../harness/company-keys.js';
import { freePort } from '../../harness/member.js';
import { seriousFaults } from './audits.js';
import { clientOf } from './cluster.js';
import { Operator } from './operator.js';
import { base64, end, limits, limitsKey, picture } from './visitor.js';

/** A call to a busy member ends at the first of these. */
const timeouts = { requestTimeoutMs: 180_000, dialTimeoutMs: 180_000, keepaliveTimeoutMs: 180_000 };

export const rounds = {
  async 'every page and action works with the keyboard alone, without users and with them'(given) {
    await round(given, undefined, 'dark');
    await round(given, 'root', 'light');
  },
};

async function round({ browser, troubled, shots, keyCount }, user, colorScheme) {
  const leader = await troubled.leader();
  const url = troubled.urls[leader];
  const etcd = connect(url, { ...timeouts, ...(user && { auth: { user, password: user } }) });
  if (user === undefined) await putCompany(etcd, keyCount);
  const opened = await openPage(browser, `${url}/ui/`, { colorScheme });
  const { page } = opened;
  const operator = new Operator(page);
  if (user !== undefined) await logIn(operator);
  await page.getByRole('navigation').waitFor();
  const given = { operator, page, etcd, client: await clientOf(url, user), troubled, leader };
  for (const [title, use] of Object.entries(uses)) {
    const look = async () => {
      deepEqual(await seriousFaults(page), [], title);
      await picture(page, user && shots, `round-${title.split(' ')[0].toLowerCase()}`);
      await fitsPhone(page, title);
    };
    await operator.open(title);
    await use({ ...given, look });
  }
  await etcd.close();
  await (user === undefined ? turnUsersOn(operator) : operator.do('Disable authentication…', 'auth disable'));
  await end(opened);
}

/** The pages in the order of the round. Each calls `look` when it has most to show. */
const uses = {
  async Keys(given) {
    await writeKey(given);
    await given.look();
    await restoreKey(given);
    await carryKeys(given);
  },

  async Watch({ operator, page, client, look }) {
    const { header } = await client.put('config/mail/retry', '{"service":"mail","retry":5}');
    await operator.type(page.getByRole('searchbox'), 'config/');
    await operator.type(page.getByLabel('From revision'), String(header.revision - 8));
    await page.keyboard.press('Enter');
    await operator.press(`${header.revision} PUT config/mail/retry`);
    await operator.press(/^Pause/);
    await client.put('config/mail/retry', '{"service":"mail","retry":6}');
    await operator.sees('Paused. New changes: 1.');
    await operator.press('Resume');
    await operator.sees('"retry":6');
    await look();
  },

  async 'Leases and locks'({ operator, page, client, etcd, look }) {
    for (const name of ['backup-7f9c', 'backup-02de']) {
      const { ID } = await client.ask('lease/grant', { TTL: '3600' });
      const key = base64(`elections/backup/${BigInt(ID).toString(16)}`);
      await client.ask('kv/put', { key, value: base64(name), lease: ID });
    }
    const mail = queue(etcd, 'queues/mail');
    for (const to of ['ada', 'bob', 'eve']) await mail.add(to);
    const item = await mail.take({ ttlSeconds: 3600 });
    await operator.sees(/^\d items waiting$/);
    await page.locator('.queue b', { hasText: /^backup-7f9c (.* ago|revision .*)$/ }).waitFor();
    await look();
    await item.done();
    await operator.do('Release…', 'lease revoke');
    await page.locator('.queue b', { hasText: 'backup-02de' }).waitFor();
    const leases = page.getByRole('row').filter({ has: page.getByRole('link', { name: 'elections/backup/' }) });
    await leases.nth(1).waitFor({ state: 'detached' });
    await operator.do(leases.getByRole('button', { name: 'Revoke…' }), 'lease revoke');
    await leases.waitFor({ state: 'detached' });
  },

  async Maintenance({ operator, page, look }) {
    await look();
    for (const [button, command, result] of [
      ['Compact history…', ' compaction ', 'Compacted the history'],
      [/^Defragment/, ' defrag', 'Defragmented.'],
    ]) {
      await operator.ask(button, command);
      await operator.submit();
      await operator.sees(result);
      await operator.press('Close');
    }
    await operator.ask('Download snapshot…', 'snapshot save');
    const [download] = await Promise.all([page.waitForEvent('download'), operator.submit()]);
    const file = await readFile(await download.path());
    deepEqual(file.subarray(-32), createHash('sha256').update(file.subarray(0, -32)).digest());
    await operator.press('Close');
  },

  async Members({ operator, page, troubled, leader, look }) {
    const peerPort = await freePort();
    await operator.type(page.getByLabel('Name'), 'm4');
    await operator.type(page.getByLabel('Peer URL'), `http://127.0.0.1:${peerPort}`);
    await operator.type(page.getByLabel('Client URL'), `http://127.0.0.1:${await freePort()}`);
    await operator.sees(' member add m4 --learner');
    const start = page.locator('.command code', { hasText: '--initial-cluster=' });
    await operator.insist(() => operator.press('Add as learner'), start);
    const added = await troubled.join('m4', peerPort, (await start.textContent()).split('--initial-cluster=')[1]);
    await operator.do('Promote m4…', 'member promote');
    await operator.sees('m4 was promoted.');
    await look();
    await operator.do('Remove m4…', 'member remove');
    await added.stop('SIGKILL');
    const next = (leader + 1) % 3;
    await operator.do(`Make m${next + 1} the leader…`, 'move-leader');
    await page.getByRole('link', { name: `m${next + 1}`, exact: true }).waitFor();
  },

  'Slow requests': ({ look }) => look(),

  async Configuration({ operator, page, look }) {
    await operator.type(page.getByRole('searchbox'), 'urls');
    await operator.sees('advertise-client-urls');
    await look();
  },

  async Console({ operator, page, look }) {
    await operator.type(
      page.getByRole('textbox', { name: 'quoratectl' }),
      'get --prefix config/mail/\nmember list -w table',
    );
    await page.keyboard.press('Enter');
    await operator.sees('IS LEARNER');
    await look();
  },

  async Live({ operator, page, look }) {
    await page.getByRole('heading', { name: /^Healthy/ }).waitFor();
    await operator.press(/^1 h$/);
    await look();
  },

  async 'Users and roles'({ operator, page, look }) {
    await operator.do('Add user…', 'user add ada', { Name: 'ada', Password: 'ada' });
    await operator.do('Add role…', 'role add app', { Name: 'app' });
    await operator.do('Grant… app', 'app readwrite --prefix config/', {
      Access: 'READWRITE',
      Key: 'config/*',
    });
    await operator.do('Roles… ada', 'grant-role ada app', { Role: 'app' });
    await operator.type(page.getByLabel('User', { exact: true }), 'ada');
    await operator.type(page.getByRole('textbox', { name: 'Key' }), limitsKey);
    await operator.sees('The role app allows this access.');
    await look();
    await operator.do('Password… ada', 'user passwd ada', { 'New password': 'new' });
    await operator.do('Revoke… config/', 'revoke-permission app --prefix config/');
    await operator.sees('ada has no role that allows this access.');
    await operator.do('Delete… app', 'role delete app');
    await operator.do('Delete… ada', 'user delete ada');
  },
};

async function fitsPhone(page, title) {
  const usual = page.viewportSize();
  await page.setViewportSize({ width: 390, height: 844 });
  // Plots take their new width a moment later.
  await page
    .waitForFunction(() => document.documentElement.scrollWidth === 390)
    .catch(() => fail(`${title} is too wide`));
  await page.setViewportSize(usual);
}

async function writeKey({ operator, page, client }) {
  await client.remove(limitsKey);
  await operator.press('New key…');
  await operator.type(page.locator('.editor input:focus'), limitsKey);
  await operator.type(page.getByRole('textbox', { name: 'Value' }), limits(5000));
  await operator.press('Create key');
  for (const daily of [8000, 9000]) {
    await operator.press('Edit');
    await operator.type(page.locator('textarea:focus'), limits(daily));
    await page.keyboard.press('Control+Enter');
    await page.locator('button:focus', { hasText: 'Edit' }).waitFor();
  }
  equal(await client.get(limitsKey), limits(9000));
  await page.getByRole('treeitem', { name: /registry.* [KM]iB/ }).waitFor();
}

async function restoreKey({ operator, page, client }) {
  await operator.press(page.getByRole('button', { name: 'daily: 5000 → 8000' }).first());
  await operator.do('Restore this value…', ' put');
  equal(await client.get(limitsKey), limits(8000));
  await operator.do('TTL…', 'lease grant 7200', { 'Seconds from now': '7200' });
  await operator.sees('expires in 2 h');
  await operator.do('Make permanent…', `--ignore-value ${limitsKey}`);
  await operator.sees('no lease');
  await operator.do('Delete…', ' del');
  equal(await client.get(limitsKey), undefined);
  await operator.do('Restore last value…', ' put');
  equal(await client.get(limitsKey), limits(8000));
}

async function carryKeys({ operator, page, client }) {
  await operator.ask('Export…', 'export config/ >', { 'Key prefix': 'config/' });
  const [download] = await Promise.all([page.waitForEvent('download'), operator.submit()]);
  await operator.sees('Keys exported to keys.jsonl: 41.');
  await operator.press('Close');
  await client.remove(limitsKey);
  await operator.ask('Import…', 'import --keep-existing');
  // The window in which a file is chosen is not part of the page.
  await operator.reach(page.getByLabel('File'));
  await page.getByLabel('File').setInputFiles(await download.path());
  await operator.submit();
  await operator.sees('Nothing is overwritten.');
  await operator.submit();
  await operator.sees('Imported 1 of 41 keys. 40 already existed.');
  await operator.press('Close');
  await page.locator('button:focus', { hasText: 'Import…' }).waitFor();
}

async function turnUsersOn(operator) {
  await operator.do('Add user…', 'user add root', { Name: 'root', Password: 'root' });
  await operator.do('Roles… root', 'grant-role root root', { Role: 'root' });
  // The login replaces this dialog at once, so there may be no moment without one.
  await operator.ask('Enable authentication…', 'auth enable');
  await operator.submit();
  await logIn(operator);
}

async function logIn(operator) {
  const form = operator.page.getByRole('dialog', { name: 'Log in' });
  await form.waitFor();
  for (const label of ['Name', 'Password']) await operator.type(form.getByLabel(label), 'root');
  await operator.page.keyboard.press('Enter');
  await form.waitFor({ state: 'detached' });
  await operator.hasFocus();
}
