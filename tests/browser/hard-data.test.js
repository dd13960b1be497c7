// Proves: with long names, seven members, IPv6 URLs, Chinese text, extreme numbers and no quota, no text on any page overlaps
// or overflows, on a desktop or on a phone. With SHOTS=DIR, it leaves a picture of each.
import { deepEqual, equal } from 'node:assert/strict';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { service } from '../../dist/recipes/index.js';
import { closePage, openBrowser, openPage, type } from '../harness/browser.js';
import { Member } from '../harness/member.js';
import { defer } from '../harness/scope.js';
import { layoutFaults } from './dashboard/layout.js';

const file = { after };
const member = await Member.create(file, { name: 'ip-10-0-12-31.eu-west-1.compute.internal', flags: ['--ui=on'] });
member.hasDefaultQuota = false;
await member.start().ready();
const etcd = member.connect();
const browser = await openBrowser();
defer(file, () => browser.close());

const long = 'a0f3c9e1b7d24c68'.repeat(7);
const chinese = '支付服务的生产环境配置以及每日限额';
const longKey = `/registry/${chinese}/${long}`;
for (const n of [1, 2]) await etcd.put(longKey, JSON.stringify({ [long]: chinese.repeat(9), n }));
for (const key of [long, `session:${long}`, `copy/${long}`]) await etcd.put(key, chinese);
await etcd.election(`elections/${long}`).campaign(`${chinese}-${long}`, { ttlSeconds: 9_000_000 });
for (const n of [1, 2, 3])
  await service(etcd, chinese).register(`[2001:db8:85a3:1234:5678:8a2e:370:733${n}]:8080`, { ttlSeconds: 9000 });
for (const name of [long, chinese]) {
  await etcd.auth.addRole(name);
  await etcd.auth.grantPermission(name, 'readwrite', { prefix: longKey });
  await etcd.auth.addUser(name, 'secret');
  await etcd.auth.grantRole(name, name);
}

const seven = [0, 1, 2, 3, 4, 5, 6];
const nameSets = {
  aws: seven.map((i) => `ip-10-0-${12 + 20 * i}-${31 + 37 * i}.eu-west-1.compute.internal`),
  chinese: seven.map((i) => `华北二区生产环境支付集群控制节点${'甲乙丙丁戊己庚'[i]}`),
  unrelated: seven.map((i) => `${'WMQGOXD'[i]}${'WM'.repeat(30)}${i}`),
};

/** One real member stands for seven, so that the test can run on a small machine. */
function sevenOf([own], names, change) {
  return seven.map((i) => {
    const host = `https://[2001:db8:85a3:1234:5678:8a2e:370:733${i}]`;
    const id = i === 0 ? own.id : `fedcba987654321${i}`;
    return { ...own, id, name: names[i], clientUrls: [`${host}:2379`], peerUrls: [`${host}:2380`], ...change(own, i) };
  });
}

function hardView({ view }, i) {
  const all = (value) => view.seconds.writes.map(() => value);
  const followers = seven.slice(1).map((n) => ({
    ...{ id: `fedcba987654321${n}`, match: 9e12 - (n === 5 ? 4999 : 0), state: 'replicate', isActive: true },
    ...{ answerP50: n === 3 ? 0.004 : 12 * n, answerP99: 20 },
  }));
  const seconds = {
    ...view.seconds,
    ...{
      writes: all(123_456),
      reads: all(98_765_432),
      writeP50: all(0.001),
      writeP99: all(123_456),
      readP99: all(65_432),
    },
    ...{ commitP50: all(36), commitP99: all(12_345), syncP50: all(i + 0.002), syncP99: all(i === 0 ? 0.002 : 9.5) },
  };
  const sizes = { keys: 2_345_678_901, watchers: 12_345_678, leases: 1_234_567, sizeBytes: 9.9e12, inUseBytes: 9e12 };
  const vitals = { ...view.vitals, diskSizeBytes: 9e14, diskAvailableBytes: 8e14 };
  return { view: { ...view, ...sizes, vitals, committed: 9e12, term: 123_456, followers, seconds, quotaBytes: null } };
}

const counts = { requests: 1e9, receivedBytes: 1e13, sentBytes: 1, workMs: 64_000, delayed: 0.01, refused: 1e7 };
const usage = (name) => ({ name, watchers: 1e7, perSecond: counts, total: counts });
const connection = {
  ...{ address: '[2001:db8:aaaa:bbbb:cccc:dddd:eeee:ffff]:65535', user: chinese, kind: 'other', agent: long },
  ...{ ageSeconds: 1e8, watches: 1e7, leases: 1e7, methods: [{ name: 'LeaseKeepAlive', perSecond: 1e6 }] },
};
const reports = {
  clients: (_, i) => ({ told: [{ id: `${i}`, isDrained: true, connections: [connection], omitted: 1e5 }] }),
  configuration: ({ told }, i) => ({
    told: told.map((each) => (each.flag === 'name' ? { ...each, value: `${long}${i}` } : each)),
  }),
  usage: () => ({ told: [{ clients: [usage(`cert:${long}`), usage(`user:${chinese}`)], prefixes: [usage(longKey)] }] }),
  slow: () => ({
    told: [
      {
        client: `cert:${long}`,
        endedMs: 1e12,
        operation: 'range',
        tookMs: 1e6,
        details: [['range_begin', longKey]],
        steps: [['process raft request', 1e6]],
      },
    ],
  }),
};

/** The members at the positions `silent` do not respond. `change` makes the state of the others. */
async function open(names, { silent = [], change: viewOf = hardView, ...options }) {
  const opened = await openPage(browser, `${member.url}/ui/#/console`, options);
  const cluster = (own, i) =>
    silent.includes(i) ? { state: 'silent', isConnected: false, view: null } : viewOf(own, i);
  for (const [path, change] of Object.entries({ ...reports, cluster }))
    await opened.page.route(`**/quorate/${path}*`, async (route) => {
      const response = await route.fetch();
      const found = await response.json();
      await route.fulfill({ response, json: { ...found, members: sevenOf(found.members, names, change) } });
    });
  await opened.page.locator('nav a[href="#/members"]', { hasText: '7' }).waitFor();
  return opened;
}

/** Each page, and something that it shows once it has its data. */
const pages = {
  live: '.lane',
  [`keys/${encodeURIComponent(longKey)}`]: '.value .under',
  watch: '.tail',
  leases: '.client',
  members: '.members td.mono',
  users: `th:has-text("${chinese}")`,
  maintenance: '.files li',
  usage: '.page:has(td:has-text("LeaseKeepAlive")) .prefix',
  slow: '.slow td',
  configuration: '.settings td code',
  console: '.console pre',
};
const screens = {
  desktop: { width: 1360, height: 860 },
  tablet: { width: 800, height: 1000 },
  phone: { width: 390, height: 844 },
};

/** Adds the faults of what the page shows now, at each width. */
async function inspect(page, name, found) {
  for (const [screen, size] of Object.entries(screens)) {
    await page.setViewportSize(size);
    // Plots take their new width a frame later.
    for (const _ of [1, 2, 3]) await page.evaluate(() => new Promise(requestAnimationFrame));
    found.push(...(await page.evaluate(layoutFaults)).map((fault) => `${name}, ${screen}: ${fault}`));
    if (process.env.SHOTS && screen !== 'tablet')
      await page.screenshot({ path: join(process.env.SHOTS, `${name}-${screen}.png`), fullPage: true });
  }
}

const variants = [
  ['aws', { locale: 'en-US' }, Object.keys(pages)],
  ['chinese', { locale: 'zh-CN' }, Object.keys(pages)],
  ['unrelated', { silent: [2, 4, 6] }, ['live', 'members', 'maintenance']],
];
for (const [set, options, hashes] of variants) {
  test(`no text overlaps or overflows with ${set} names`, async () => {
    const { page, faults } = await open(nameSets[set], options);
    const found = [];
    for (const hash of hashes) {
      await page.setViewportSize(screens.desktop);
      await page.goto(`${member.url}/ui/#/${hash}`);
      await page.locator(pages[hash]).first().waitFor();
      while (hash === 'watch' && (await page.locator('.tail > button').count()) === 0)
        await etcd.put(`session:${long}`, chinese.repeat(9));
      if (hash === 'watch') await page.locator('.tail > button').first().click();
      await inspect(page, `${set}-${hash.split('/')[0]}`, found);
    }
    await closePage(page);
    deepEqual([...faults, ...found], []);
  });
}

test('a failover keeps the latency that led to it, and no text overlaps during or after it', async () => {
  let phase = 'before';
  const { page, faults } = await open(nameSets.aws, {
    change(own, i) {
      if (i === 1 && phase === 'during') return { state: 'silent', isConnected: false, view: null };
      const { view } = hardView(own, i);
      // Only the old leader has measured anything, and it comes back without its samples.
      const all = (value) => view.seconds.writes.map(() => (i === 1 && phase === 'before' ? value : null));
      return { view: { ...view, seconds: { ...view.seconds, commitP50: all(777), commitP99: all(888) } } };
    },
  });
  const latency = page.locator('.channel.tall');
  /** Whether the cursor finds the old leader's latency anywhere near the end of the chart. */
  const hasHistory = async () => {
    await page.setViewportSize(screens.desktop);
    await page.goto(`${member.url}/ui/#/live`);
    const plot = latency.locator('.u-over');
    await plot.hover();
    const { x, y, width } = await plot.boundingBox();
    for (let left = width - 1; left > 0; left -= 2) {
      await page.mouse.move(x + left, y + 20);
      if ((await latency.locator('.readout').textContent()).includes('777')) return true;
    }
    return false;
  };
  await page.goto(`${member.url}/ui/#/live`);
  await latency.getByText('777').waitFor();
  for (phase of ['during', 'after']) {
    await page.goto(`${member.url}/ui/#/maintenance`);
    await page.waitForFunction(
      (count) => document.querySelectorAll('.files .file').length === count,
      phase === 'during' ? 6 : 7,
    );
    equal(await hasHistory(), true, phase);
    await page.mouse.move(0, 0);
    for (const hash of ['live', 'members', 'maintenance']) {
      await page.goto(`${member.url}/ui/#/${hash}`);
      await page.locator(pages[hash]).first().waitFor();
      await inspect(page, `${phase}-failover-${hash}`, faults);
    }
  }
  await closePage(page);
  deepEqual(faults, []);
});

test('without a quota, the bar compares the database with its disk', async () => {
  const { page, faults } = await openPage(browser, `${member.url}/ui/#/maintenance`);
  await page.getByText(/no quota, .* free on disk/).waitFor();
  const percent = await page
    .locator('.file > div')
    .first()
    .evaluate(({ style }) => Number.parseFloat(style.width));
  equal(Math.round(percent), 0);
  await closePage(page);
  deepEqual(faults, []);
});

test('a rename shows what it would overwrite, and does not overwrite what has changed since', async () => {
  await etcd.put(`old/${long}`, 'moved');
  const { page, faults } = await openPage(browser, `${member.url}/ui/#/keys`);
  await page.getByRole('button', { name: 'Copy or rename…' }).click();
  const dialog = page.getByRole('dialog');
  const press = (name) => dialog.getByRole('button', { name, exact: true }).click();
  await dialog.getByLabel('Action').selectOption('move');
  await type(dialog.getByLabel('Source'), 'old/');
  await type(dialog.getByLabel('Destination'), 'copy/');
  await press('Preview');
  await dialog.getByText('Keys: 1, in one transaction. Keys to overwrite: 1.').waitFor();
  await dialog.getByRole('listitem').getByText(`overwrites copy/${long}`).waitFor();
  await inspect(page, 'rename', faults);
  await etcd.put(`copy/${long}`, 'newer');
  await press('Overwrite');
  await dialog.getByText('Nothing was changed.').waitFor();
  equal((await etcd.get(`copy/${long}`)).text(), 'newer');
  await press('Preview');
  await press('Overwrite');
  await dialog.getByText('Keys done: 1.').waitFor();
  deepEqual([(await etcd.get(`copy/${long}`)).text(), await etcd.get(`old/${long}`)], ['moved', undefined]);
  await closePage(page);
  deepEqual(faults, []);
});
