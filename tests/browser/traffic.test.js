// Proves: under the demo's traffic, the dashboard keeps what a person types, says what is true, and outlasts restarts.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, test } from 'node:test';
import { picture } from '../e2e/diagnosis/pictures.js';
import { closePage, duplicateTab, openBrowser, openPage, read, type } from '../harness/browser.js';
import { Certificates } from '../harness/certificates.js';
import { startCluster } from '../harness/cluster.js';
import { freePort, startMember } from '../harness/member.js';
import { defer, tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';
import { clientOf, startCluster as startDev } from './dashboard/cluster.js';
import { base64 } from './dashboard/visitor.js';

const file = { after };
const demo = await startDev(3, ['--demo']);
defer(file, () => demo.stop());
const browser = await openBrowser();
defer(file, () => browser.close());
const client = await clientOf(demo.url);

async function open(t, hash, url = demo.url, options = {}) {
  const { page, faults } = await openPage(browser, `${url}/ui/#/${hash}`, options);
  defer(t, () => closePage(page).then(() => deepEqual(faults, [])));
  return page;
}

const go = (page, name) => page.getByRole('navigation').getByRole('link', { name }).click();
const healthy = (page) => page.getByRole('heading', { name: /^Healthy/ });
const slowKeyMs = 200;

test('fields keep their text while changes arrive, and after Back', async (t) => {
  const page = await open(t, 'watch');
  await page.locator('.tail > button').first().waitFor();
  for (const [name, label, text] of [
    ['Watch', 'Key prefix', 'orders/'],
    ['Watch', 'From revision', '1234'],
    ['Leases', 'Part of a lease ID', '7f'],
    ['Members', 'Name', 'm4'],
    ['Configuration', 'Search options', 'quota'],
    ['Console', 'quoratectl', 'get a'],
  ]) {
    await go(page, name);
    const field = page.getByLabel(label, { exact: true });
    await type(field, text, slowKeyMs);
    await read();
    await go(page, 'Usage');
    await page.goBack();
    equal(await field.inputValue(), text, label);
  }
});

test('Watch says that its list is cut short, and gives replayed changes their own time and no rate', async (t) => {
  const success = Array.from({ length: 100 }, (_, i) => ({ request_put: { key: base64(`burst/${i}`) } }));
  const { header } = await client.ask('kv/txn', { success });
  for (let i = 0; i < 5; i++) await client.ask('kv/txn', { success });
  const writtenMs = Date.now();
  await read(3);
  const page = await open(t, 'watch', demo.url, { timezoneId: 'UTC' });
  await type(page.getByLabel('Key prefix'), 'burst/');
  await type(page.getByLabel('From revision'), header.revision);
  await page.keyboard.press('Enter');
  await page.getByText('Showing the newest 500 of 600.').waitFor();
  await read();
  // A busy member may know only wide bounds, and the list then shows no time.
  const [, shown = '00:00:00'] = /^(?:–|(\d\d:\d\d:\d\d))/.exec(await page.getByRole('log').textContent());
  ok(Date.parse(`${new Date(writtenMs).toISOString().slice(0, 11)}${shown}Z`) <= writtenMs + 2000, shown);
  equal(await page.locator('.bars li').count(), 0);
  await client.put('burst/live', '1');
  match(await page.getByRole('button', { name: 'burst/live' }).textContent(), /^\d\d:\d\d/);
  await page.locator('.bars li').waitFor();
  await picture(page, 'watch');
  await page.locator('.bars li').waitFor({ state: 'detached' });
  await page.getByLabel('Key prefix').press('Escape');
  await page.locator('.tail > button:not(:has-text("burst/"))').first().waitFor();
});

test('the console runs a transaction, renews a lease, and says when its output is cut short', async (t) => {
  const page = await open(t, 'console');
  const run = async (line, output) => {
    await type(page.getByRole('textbox'), line);
    await page.keyboard.press('Enter');
    await page.getByRole('log').filter({ hasText: output }).waitFor();
  };
  await run('txn', 'end its line with <<EOF');
  await run(`txn <<'EOF'\nversion("t/a") = "0"\n\nput t/a $1\nget t/a\n\nput t/b 2\n\nEOF`, /SUCCESS.*t\/a\n\$1/s);
  deepEqual([await client.get('t/a'), await client.get('t/b')], ['$1', undefined]);
  const id = BigInt((await client.ask('lease/grant', { TTL: '600' })).ID).toString(16);
  await run(`lease keep-alive --once ${id}`, 'keepalived with TTL(600)');
  await run('lease keep-alive --once 1', 'requested lease not found');
  await run(`lease keep-alive ${id}`, /keepalived.*keepalived/s);
  await page.keyboard.press('Escape');
  await page
    .getByRole('log')
    .filter({ hasText: /\(600\)\nStopped\./ })
    .waitFor();
  await picture(page, 'console');
  await client.put('t/long', 'x '.repeat(110_000));
  await run('get t/long', 'x x x');
  await page.getByText('Showing only the last 200,000 characters.').waitFor();
  await picture(page, 'console-cut');
});

test('on a phone, the link of the current page is on the screen', async (t) => {
  const page = await open(t, 'configuration', demo.url, { viewport: { width: 390, height: 844 } });
  await read();
  const { x, width } = await page.locator('nav [aria-current]').boundingBox();
  ok(x >= 0 && x + width <= 390, `it is at ${x}`);
});

test('"Healthy" ends soon after a freeze, and a return to the tab shows no old verdict', async (t) => {
  const page = await open(t, 'live');
  const hide = (value) =>
    page.evaluate((value) => {
      Object.defineProperty(document, 'hidden', { value, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'));
    }, value);
  await healthy(page).waitFor();
  const reclaimable = page.locator('.checks summary', { hasText: 'Reclaimable space' });
  match(await reclaimable.textContent(), /B$/, 'a small file has no limit');
  await picture(page, 'live');
  defer(t, () => demo.say('resume 1'));
  demo.say('pause 1');
  await read(4);
  equal(await healthy(page).count(), 0);
  demo.say('resume 1');
  await healthy(page).waitFor();
  await hide(true);
  demo.say('pause 1');
  await read();
  await hide(false);
  equal(await healthy(page).count(), 0);
});

test('Watch misses nothing while its member restarts, cleanly or not', async (t) => {
  const cluster = await startCluster(t);
  const [member, other] = cluster.members;
  const page = await open(t, 'watch', member.url);
  await page.getByText('Still watching.').waitFor();
  // A tab that has never had the cluster's state shows no page while its member is down.
  await page.waitForFunction(() => /^\p{L}.* · /u.test(document.title));
  for (const signal of ['SIGTERM', 'SIGKILL']) {
    await member.stop(signal);
    await page.getByText('The watch was interrupted.').waitFor();
    await picture(page, 'watch-interrupted');
    await cluster.leader();
    await other.connect().put(`during/${signal}`, '');
    await member.start().ready();
    await page.getByRole('button', { name: `during/${signal}` }).waitFor();
  }
  equal(await page.locator('.tail > *').count(), 2);
});

test('Watch resumes past a compaction, and says when it may have missed changes', async (t) => {
  const cluster = await startCluster(t);
  const [member, other] = cluster.members;
  const page = await open(t, 'watch', member.url);
  await type(page.getByLabel('Key prefix'), 'quiet/');
  await page.keyboard.press('Enter');
  await page.getByText('No changes under quiet/ yet.').waitFor();
  const compact = async () => {
    const others = await clientOf(other.url);
    for (const value of ['1', '2']) await others.put('busy', value);
    await others.ask('kv/compaction', { revision: (await others.put('busy', '3')).header.revision });
  };
  const seesNew = async (key) => {
    await other.connect().put(key, '');
    await page.getByRole('button', { name: key }).waitFor();
  };
  await compact();
  await member.restart();
  await seesNew('quiet/a');
  equal(await page.locator('.tail > *').count(), 1);
  await member.stop('SIGKILL');
  await cluster.leader();
  await other.connect().put('warm-up', '');
  await compact();
  await member.start().ready();
  await seesNew('quiet/b');
  await page.getByText(/^Changes before revision \d+ may be missing/).waitFor();
  await picture(page, 'watch-gap');
});

test('Watch closes each stream that its member has canceled', async (t) => {
  const page = await open(t, 'live');
  // Only a member that is short of memory cancels a running watch, so the page gets streams that do so and stay open.
  await page.evaluate(() => {
    const real = fetch;
    const header = { revision: '9', cluster_id: '1' };
    const lines = [
      { header, created: true },
      { canceled: true, compact_revision: '10' },
    ];
    const start = (stream) => {
      for (const result of lines) stream.enqueue(new TextEncoder().encode(`${JSON.stringify({ result })}\n`));
    };
    const cancel = () => document.body.setAttribute('data-closed', '');
    window.fetch = async (url, ...rest) =>
      String(url).endsWith('v3/watch') ? new Response(new ReadableStream({ start, cancel })) : real(url, ...rest);
  });
  await go(page, 'Watch');
  await page.locator('body[data-closed]').waitFor();
});

test('an open key, Watch and a preview follow a member that comes back with older data', async (t) => {
  const member = await startMember(t, { flags: ['--ui=on'] });
  for (let i = 0; i < 20; i++) await member.connect().put('a', `bad ${i}`);
  await member.connect().put('dir/old', '');
  const [keys, watch] = [await open(t, 'keys/a', member.url), await open(t, 'watch', member.url)];
  await keys.locator('.text', { hasText: 'bad 19' }).waitFor();
  await watch.getByText('Still watching.').waitFor();
  const deletion = await open(t, 'keys', member.url);
  await deletion.getByRole('button', { name: 'Delete folder…' }).click();
  await type(deletion.getByLabel('Folder', { exact: true }), 'dir/');
  await deletion.keyboard.press('Enter');
  await deletion.getByText('Keys to delete: 1.').waitFor();
  await member.stop();
  rmSync(member.dataDir, { recursive: true });
  await member.start().ready();
  await watch.getByText('The cluster was restored or replaced.').waitFor();
  await watch.getByText('Still watching.').waitFor();
  await member.connect().put('a', 'good');
  await keys.locator('.text', { hasText: 'good' }).waitFor();
  await watch.getByRole('button', { name: 'good' }).waitFor();
  for (const key of ['dir/a', 'dir/b']) await member.connect().put(key, '');
  await deletion.getByRole('button', { name: /^Delete 1 key/ }).click();
  await deletion.getByText('Nothing was changed.').waitFor();
});

test('open tabs leave a connection for a new one while their member starts', async (t) => {
  const cluster = await startCluster(t);
  const [member] = cluster.members;
  await member.connect().put('a', 'value');
  const page = await open(t, 'keys/a', member.url);
  await page.locator('.text', { hasText: 'value' }).waitFor();
  for (const name of ['Usage', 'Leases']) await go(await duplicateTab(page), name);
  await cluster.stop('SIGKILL');
  await read();
  member.start();
  await read(6);
  const late = await page.context().newPage();
  await late.goto(`${member.url}/ui/#/members`);
  await late.getByText('waiting for a quorum of 2 of 3 members').waitFor();
  for (const name of ['Members', 'Maintenance', 'Keys']) {
    await go(late, name);
    doesNotMatch(await late.locator('main').innerText(), /of 0 members|compaction 0|revision 1/);
  }
  await cluster.stop('SIGKILL');
});

test('a browser gets the page of a starting member over TLS', async (t) => {
  const certificates = new Certificates(tempDir(t));
  const cluster = await startCluster(t, { certificates });
  const [member] = cluster.members;
  await cluster.stop('SIGKILL');
  // Playwright presents a client certificate through a proxy, whose handshake is not the browser's.
  member.flags = ['--client-cert-auth=false', '--trusted-ca-file='];
  member.start();
  await waitFor('the member to listen', () => fetch(`http://127.0.0.1:${member.metricsPort}/livez`).catch(() => false));
  const page = await open(t, 'live', member.url, { ignoreHTTPSErrors: true });
  await page.getByText('waiting for a quorum of 2 of 3 members').waitFor();
  await cluster.stop('SIGKILL');
});

test('Live counts leaders that have restarted since, and a member without a quorum says what it waits for', async (t) => {
  const cluster = await startCluster(t);
  const [observer, ...others] = cluster.members;
  const ids = new Map();
  for (const each of cluster.members)
    ids.set(each, (await (await clientOf(each.url)).ask('maintenance/status', {})).header.member_id);
  const leaders = [await cluster.leader()];
  await read(2.5);
  for (const next of [...others, observer].filter((each, at) => at > 0 || each !== leaders[0])) {
    await (await clientOf(leaders.at(-1).url)).ask('maintenance/transfer-leadership', { targetID: ids.get(next) });
    leaders.push(next);
    await read(2.5);
  }
  for (const each of others) await each.restart();
  const page = await open(t, 'live', observer.url);
  const count = page.locator('.checks summary', { hasText: /Leader changes, \d+ s/ }).locator('b');
  equal(await count.textContent(), String(leaders.length - 1));

  await cluster.stop('SIGKILL');
  observer.start();
  const waiting = page.getByText('waiting for a quorum of 2 of 3 members, but has only 1');
  await waiting.waitFor();
  await page.reload();
  await waiting.waitFor();
  await picture(page, 'starting');
  for (const name of ['Keys', 'Leases', 'Usage', 'Watch', 'Live']) await go(page, name);
  await read(3);
  await waiting.waitFor();
  for (const each of others) each.start();
  await healthy(page).waitFor();
});

test("a new member's command outlasts a lost response and a reload, and removing the page's member is no outage", async (t) => {
  const cluster = await startCluster(t, { flags: ['--ui=on'] });
  const page = await open(t, 'members', cluster.urls[0]);
  await type(page.getByLabel('Peer URL'), `http://127.0.0.1:${await freePort()}`);
  await type(page.getByLabel('Client URL'), `http://127.0.0.1:${await freePort()}`);
  const add = async (name) => {
    await type(page.getByLabel('Name'), name);
    await page.keyboard.press('Enter');
  };
  for (const [name, error] of Object.entries({
    m2: 'already exists',
    'a,b': 'cannot contain',
    ' ': 'cannot contain',
  })) {
    await add(name);
    await page.getByRole('alert').filter({ hasText: error }).waitFor();
  }
  // The members refuse changes until they have been connected for a few seconds.
  const accepted = (route) => waitFor('the change', async () => (await route.fetch()).ok());
  const second = await duplicateTab(page);
  await second.getByLabel('Peer URL').waitFor();
  await page.route('**/member/add', (route) => accepted(route).then(() => route.abort()));
  await add('m4');
  await page.getByText('It may have made the change.').waitFor();
  const command = page.locator('.command code', { hasText: /--name=m4 --ui=on .*--initial-cluster=.*m4=/ });
  await command.waitFor();
  await second.locator('.command code', { hasText: '--name=m4' }).waitFor();
  await second.close();
  await page.reload();
  await command.waitFor();
  await picture(page, 'members');

  await page.getByRole('button', { name: 'Remove m1…' }).click();
  await page.getByText('It serves this page').waitFor();
  await picture(page, 'remove-own');
  await page.getByRole('dialog').getByRole('button', { name: 'Remove m1' }).click();
  await page.getByText('This member was removed from the cluster').waitFor();
  await waitFor('m1 to exit', () => !cluster.members[0].process.isRunning);
  await read(3);
  doesNotMatch(await page.locator('body').innerText(), /has not responded|Reconnecting|request failed/);
  deepEqual(await page.locator('.notice a').allInnerTexts(), ['m2', 'm3']);
  await picture(page, 'removed');
  await cluster.stop('SIGKILL');
});
