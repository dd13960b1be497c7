// Proves: Slow requests names the key of every write, Usage lists the busiest first, and the search in Configuration
// finds an option however it is spelled.
import { deepEqual, rejects } from 'node:assert/strict';
import { after, test } from 'node:test';
import { openBrowser, openPage } from '../harness/browser.js';
import { startCluster } from '../harness/cluster.js';
import { defer } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';
import { base64 } from './dashboard/visitor.js';

const file = { after };
// The leader must outlast the pause of its only follower.
const cluster = await startCluster(file, { programs: ['quorate', 'quorate'], flags: ['--election-timeout=5000'] });
const leader = await cluster.leader();
const browser = await openBrowser();
defer(file, () => browser.close());
const { page } = await openPage(browser, `${leader.url}/ui/#/console`);
const go = (hash: string) => page.goto(`${leader.url}/ui/#/${hash}`);

test('a slow write has its key, whether it timed out or not', async () => {
  const [follower] = cluster.members.filter((member) => member !== leader);
  const post = (path: string, body: object, headers = {}) =>
    fetch(`${leader.url}/v3/kv/${path}`, { method: 'POST', body: JSON.stringify(body), headers });
  const put = (key: string) => ({ request_put: { key: base64(key), value: base64('hidden') } });
  const briefly = { 'Grpc-Timeout': '300m' };
  const givenUp = new AbortController();
  follower.pause();
  const applied = post('txn', { compare: [{ key: base64('guard') }], success: [put('txn/applied')] });
  const canceled = rejects(leader.connect().put('put/grpc', 'hidden', { signal: givenUp.signal }));
  await waitFor('two proposals', async () => (await leader.metric('etcd_server_proposals_pending')) >= 2);
  await Promise.all([
    post('put', { key: base64('put/json') }, briefly),
    post('deleterange', { key: base64('deleted') }, briefly),
    post('txn', { failure: [{ request_txn: { success: [put('txn/nested')] } }] }, briefly),
  ]);
  givenUp.abort();
  await canceled;
  follower.resume();
  await applied;
  await go('slow');
  await page.getByRole('cell', { name: /number of response/ }).waitFor();
  const requests = await page.locator('.slow td:nth-child(4)').allTextContents();
  deepEqual(requests.map((text) => text.replace(/,.*/, '')).sort(), [
    'delete_range deleted',
    'put put/grpc',
    'put put/json',
    'transaction txn/applied',
    'transaction txn/nested',
  ]);
});

test('the busiest client and the busiest connection come first', async () => {
  const counts = { requests: 0, receivedBytes: 0, sentBytes: 0, workMs: 0, delayed: 0, refused: 0 };
  const client = (name: string, requests: number, workMs: number) => ({
    name,
    watchers: 0,
    perSecond: { ...counts, requests, workMs },
    total: counts,
  });
  const connection = (address: string, watches: number, ...rates: number[]) => ({
    ...{ address, user: '', kind: 'go', agent: '', ageSeconds: 1, streams: 0, watches, leases: 0 },
    methods: rates.map((perSecond) => ({ name: 'Put', perSecond })),
  });
  const reports = {
    usage: [
      { clients: [client('few', 2, 3), client('many', 90, 1)], prefixes: [] },
      { clients: [client('heavy', 1, 400)], prefixes: [] },
    ],
    clients: [
      { id: '1', omitted: 0, connections: [connection('watching', 30), connection('one method', 0, 20)] },
      { id: '2', omitted: 0, connections: [connection('two methods', 0, 15, 15), connection('idle', 0)] },
    ],
  };
  for (const [name, told] of Object.entries(reports))
    await page.route(`**/quorate/${name}`, async (route) => {
      const { members } = await (await route.fetch()).json();
      await route.fulfill({
        json: { members: members.map((each: object, at: number) => ({ ...each, told: [told[at]] })) },
      });
    });
  await go('usage');
  for (const name of ['heavy', 'idle']) await page.getByRole('cell', { name }).waitFor();
  const column = (head: string, at: number) =>
    page.locator(`table:has(th:text-is("${head}")) td:nth-child(${at})`).allTextContents();
  deepEqual(
    [await column('Share of a core', 1), await column('Address', 2)],
    [
      ['heavy', 'many', 'few'],
      ['two methods', 'one method', 'watching', 'idle'],
    ],
  );
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

test('the search finds an option as a flag, a variable or in words, and says when nothing matches', async () => {
  await go('configuration');
  const search = page.getByRole('searchbox', { name: 'Search options' });
  const spellings = ['--quota-backend-bytes', ' --quota-backend-bytes=8589934592 ', 'Quota', 'quota backend'];
  for (const text of [
    ...spellings,
    'ETCD_QUOTA_BACKEND_BYTES',
    'QUORATE_QUOTA_BACKEND_BYTES=1',
    'quota-backend-bytes: 1',
  ]) {
    await search.fill('no such option');
    await page.getByText('No option matches the search.').waitFor();
    await search.fill(text);
    await page.getByText('quota-backend-bytes', { exact: true }).waitFor();
  }
});
