// Proves: if the proxy has no memory for a response, the response waits at the member, and no call is repeated.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { utf8 } from '../../base/bytes.js';
import { Channel } from '../../client/channel/channel.js';
import { connect } from '../../client/index.js';
import { kvService } from '../../gen/api.js';
import { occupy, startMemberWithBudget, until } from '../../host/fixtures/budget.js';
import { startTestedProxy } from '../../host/fixtures/proxy.js';
import { TransitBudget } from '../../wire/transit/budget.js';

const textOf = () => randomBytes(500_000).toString('hex');

/** With a namespace, the proxy must hold each response in full. */
async function start(t: TestContext) {
  const { member } = await startMemberWithBudget();
  const transit = new TransitBudget(() => 256 << 20);
  const { url, proxy } = await startTestedProxy(member.clientUrl, { namespace: 'n/', limits: { transit } });
  const [direct, proxied] = [connect(member.clientUrl), connect(url)];
  t.after(async () => {
    await Promise.all([direct.close(), proxied.close()]);
    await proxy.close();
    await member.close();
  });
  await direct.put('n/k', textOf());
  const lane = transit.responses(1 << 20);
  return { url, direct, proxied, transit, lane, claim: occupy(lane) };
}

test('a read waits for memory, and then returns what it has read', async (t) => {
  const { direct, proxied, transit, lane, claim } = await start(t);
  const older = (await direct.get('n/k'))?.text();
  const read = proxied.get('k');
  await until(() => lane.hasWaiting);
  equal(await proxied.get('small'), undefined);
  await direct.put('n/k', textOf());
  claim.release();
  ok((await read)?.text() === older);
  await until(() => transit.usedBytes === 0);
});

test('a read that is canceled while it waits leaves the queue', async (t) => {
  const { proxied, transit, lane, claim } = await start(t);
  const abort = new AbortController();
  const read = rejects(proxied.get('k', { signal: abort.signal }));
  await until(() => lane.hasWaiting);
  abort.abort();
  await read;
  await until(() => !lane.hasWaiting);
  claim.release();
  await until(() => transit.usedBytes === 0);
});

test('a write whose response finds no room is applied once, and returns its result later', async (t) => {
  const { direct, proxied, lane, claim } = await start(t);
  const older = (await direct.get('n/k'))?.text();
  const { revision } = await direct.put('n/other', '');
  const write = proxied.put('k', 'new', { previous: true });
  await until(() => lane.hasWaiting);
  claim.release();
  ok((await write).previous?.text() === older);
  const stored = await direct.get('n/k');
  deepEqual([stored?.text(), stored?.modRevision], ['new', revision + 1]);
});

test('watchers beyond a quarter of the memory limit are rejected, until others have ended', async (t) => {
  const { member } = await startMemberWithBudget();
  const { url, proxy } = await startTestedProxy(member.clientUrl, { memoryLimitBytes: () => 4 << 20 });
  const etcd = connect(url);
  t.after(async () => {
    await etcd.close();
    await proxy.close();
    await member.close();
  });
  const watch = async (name: string) => {
    const opened = etcd.watch(name.padEnd(100_000));
    await opened.ready;
    return opened;
  };
  const [first, second] = [await watch('a'), await watch('b')];
  await rejects(watch('c'), /too many watchers/);
  for (const each of [first, second]) each.close();
  await until(() => proxy.watches.watchers === 0);
  // The proxy counts its watchers twice a second.
  await sleep(1000);
  (await watch('c')).close();
});

test("a stream's message that arrives in one piece waits for its memory too", async (t) => {
  const { url, direct, transit } = await start(t);
  await direct.put('n/medium', randomBytes(12_000));
  const channel = new Channel({ endpoints: url });
  t.after(() => channel.close());
  const lane = transit.responses(36_000);
  const claim = occupy(lane);
  transit.count(transit.poolBytesMax / 2);
  const sizes: unknown[] = [];
  const ended = new Promise((resolve) => {
    const stream = channel.open(kvService.rangeStream, {
      message: ({ rangeResponse }) => void sizes.push(rangeResponse?.kvs[0]?.value.length),
      ended: resolve,
    });
    stream.send({ key: utf8('medium') });
    stream.halfClose();
  });
  await until(() => lane.hasWaiting);
  claim.release();
  deepEqual([await ended, sizes], [undefined, [12_000]]);
});

test('a large read that waits holds nothing in the lane for requests', async (t) => {
  const { proxied, transit, lane, claim } = await start(t);
  const gets = Array.from({ length: 100 }, (_, at) => proxied.at(`${at}`.padEnd(1000)).get());
  const read = proxied
    .txn()
    .then(proxied.at('k').get(), ...gets)
    .commit();
  await until(() => lane.hasWaiting);
  equal(transit.requests(100_000).usedBytes, 0);
  claim.release();
  await read;
});
