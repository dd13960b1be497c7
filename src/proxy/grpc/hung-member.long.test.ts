// Proves: when a member does not answer any more, clients of the proxy go on through another one.
import { deepEqual, equal } from 'node:assert/strict';
import { after, test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { Channel } from '../../client/channel/channel.js';
import { connect } from '../../client/connect.js';
import { kvService, type LeaseKeepAliveResponse, leaseService, type RangeStreamResponse } from '../../gen/api.js';
import { startTestedClient } from '../../host/fixtures/member.js';
import { startTestedProxy } from '../../host/fixtures/proxy.js';
import { Relay } from '../../testing/relay.js';

const { member, etcd } = await startTestedClient();
/** Nothing that works takes this long, and no ping ends a connection before. */
const timeouts = { requestTimeoutMs: 300_000, keepaliveTimeoutMs: 600_000 };

/** A proxy that prefers the first of two routes to the member. */
async function startBehind(way: Relay) {
  const channel = new Channel({ ...timeouts, endpoints: [way.url, member.clientUrl], order: 'given' });
  const { url, proxy } = await startTestedProxy(way.url, { channel });
  after(() => proxy.close());
  const client = connect(url, timeouts);
  const direct = new Channel({ endpoints: url });
  after(() => client.close());
  after(() => direct.close());
  await client.put('a', '1');
  equal(way.connections, 1);
  return { client, direct };
}

test('reads, in one message and in many', async () => {
  using way = await Relay.to(member.clientUrl);
  const { client, direct } = await startBehind(way);
  way.stick();
  const streamed = new Promise<RangeStreamResponse>((message, ended) => {
    const stream = direct.open(kvService.rangeStream, { message, ended });
    stream.send({ key: utf8('a') });
    stream.halfClose();
  });
  equal((await client.get('a'))?.text(), '1');
  equal((await streamed).rangeResponse?.kvs.length, 1);
  // From now on, writes avoid the member, too.
  await client.put('a', '2');
});

test('renewals, before a lease of a few seconds has ended', async () => {
  using way = await Relay.to(member.clientUrl);
  const { direct } = await startBehind(way);
  const { id } = await etcd.leases.grant(15);
  way.stick();
  const { ID, TTL } = await new Promise<LeaseKeepAliveResponse>((message, ended) => {
    direct.open(leaseService.leaseKeepAlive, { message, ended }).send({ ID: id });
  });
  deepEqual([ID, TTL], [id, 15]);
});

test('watches', async () => {
  using way = await Relay.to(member.clientUrl);
  const { client } = await startBehind(way);
  using watch = client.watch('a');
  await watch.ready;
  way.stick();
  await etcd.put('a', '3');
  equal((await watch.next()).value?.pair?.text(), '3');
});

test('a write outlasts a member that is away for longer than the dial timeout', async () => {
  using way = await Relay.to(member.clientUrl);
  way.shut();
  const channel = new Channel({ endpoints: way.url, dialTimeoutMs: 300 });
  const { url, proxy } = await startTestedProxy(way.url, { channel });
  after(() => proxy.close());
  await using client = connect(url, timeouts);
  setTimeout(() => way.open(), 1500);
  await client.put('late', '1');
  equal((await etcd.get('late'))?.text(), '1');
});
