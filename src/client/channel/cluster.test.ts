// Proves: in a cluster, writes go to the leader, also after it has changed, and all members are found through one or DNS.
import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { after, before, describe, test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { kvService, maintenanceService } from '../../gen/api.js';
import { type EmbeddedMember, startMember } from '../../index.js';
import { freePorts } from '../../net/fixtures/free-ports.js';
import { NameServer } from '../../net/fixtures/name-server.js';
import { Relay } from '../../testing/relay.js';
import { failure, rejection } from '../fixtures/failure.js';
import { processClock } from '../fixtures/process-clock.js';
import { Channel } from './channel.js';
import type { ChannelOptions } from './options.js';

// All members are in this process, so it must not matter if it stands still for a while.
processClock();

const longTimeouts: ChannelOptions = { order: 'given', requestTimeoutMs: 60_000, dialTimeoutMs: 30_000 };
const key = utf8('jobs/1');

describe('a cluster of three members', () => {
  const members: EmbeddedMember[] = [];
  before(async () => {
    const port = await freePorts(3);
    const urls = [0, 1, 2].map((i) => `http://127.0.0.1:${port + i}`);
    const initialCluster = urls.map((url, i) => `m${i}=${url}`).join();
    const member = { heartbeatMs: 20, electionMs: 1000 };
    const started = urls.map((url, i) => startMember({ name: `m${i}`, initialCluster, listenPeerUrls: url, member }));
    members.push(...(await Promise.all(started)));
  });
  after(async () => {
    for (const member of members) await member.close();
  });

  const open = () => new Channel({ ...longTimeouts, endpoints: members.map(({ clientUrl }) => clientUrl) });
  const status = (channel: Channel) => channel.call(maintenanceService.status, {});

  /** Writes until the leader itself answers. */
  async function untilLeaderResponds(channel: Channel): Promise<bigint> {
    for (;;) {
      const { header } = await channel.call(kvService.put, { key });
      if (header?.memberId === (await status(channel)).leader) return header.memberId;
      await new Promise(setImmediate);
    }
  }

  test('writes go to the leader, also after an election, and reads stay where they are', async () => {
    using channel = open();
    const first = await untilLeaderResponds(channel);
    const home = (await status(channel)).header?.memberId;
    const ids = new Map<bigint, string>();
    for (const { clientUrl: endpoint } of members) {
      const { header } = await channel.call(maintenanceService.status, {}, { endpoint });
      ids.set(header?.memberId ?? 0n, endpoint);
    }
    const next = [...ids.keys()].find((id) => id !== first) ?? 0n;
    await channel.call(maintenanceService.moveLeader, { targetID: next }, { endpoint: ids.get(first) });
    equal(await untilLeaderResponds(channel), next);
    equal((await channel.call(kvService.range, { key })).header?.memberId, home);
  });

  test('a client that knows one member learns of the others, and survives without the first', async () => {
    const relay = await Relay.to(members[0]?.clientUrl ?? '');
    using channel = new Channel({ ...longTimeouts, endpoints: relay.url });
    await channel.sync();
    deepEqual(channel.endpoints.toSorted(), [relay.url, ...members.map(({ clientUrl }) => clientUrl)].toSorted());
    relay.close();
    equal((await channel.call(kvService.range, { key })).count, 1);
  });

  test('a client stays with its preferred endpoint, falls back from it, and returns', async () => {
    const [near, ...others] = members.map(({ clientUrl }) => clientUrl);
    const relay = await Relay.to(near ?? '');
    using channel = new Channel({ ...longTimeouts, endpoints: others, prefer: relay.url });
    const responder = async () => (await channel.call(kvService.range, { key })).header?.memberId;
    const id = (await channel.call(maintenanceService.status, {}, { endpoint: near })).header?.memberId;
    const untilNear = async () => {
      while ((await responder()) !== id) await new Promise(setImmediate);
    };
    await untilNear();
    relay.shut();
    notEqual(await responder(), id);
    relay.open();
    await untilNear();
    // This comes last, because it adds the member behind the relay to the endpoints.
    await channel.sync();
    equal(channel.endpoints[0], relay.url);
    relay.close();
  });

  test('a domain names the members', async () => {
    const records = members.map(({ clientUrl }, priority) => {
      const { port } = new URL(clientUrl);
      return { name: '127.0.0.1', port: Number(port), priority, weight: 0 };
    });
    await using server = await NameServer.start({ '_etcd-client._tcp.example.test': records });
    const dns = new Resolver();
    dns.setServers([server.address]);
    using channel = new Channel({ ...longTimeouts, srv: 'example.test', dns });
    await channel.call(kvService.put, { key });
    deepEqual(
      channel.endpoints,
      members.map(({ clientUrl }) => clientUrl),
    );
    using lost = new Channel({ ...longTimeouts, srv: 'missing.test', dns, dialTimeoutMs: 100 });
    const { message } = await rejection(() => lost.call(kvService.put, { key }));
    match(message, /^no endpoint can be reached: dns lookup errors: lookup _etcd-client-ssl\._tcp\.missing\.test on /);
  });

  test('without a quorum, the state of a single member can still be read', async () => {
    using channel = open();
    for (const member of members.slice(1)) await member.close();
    const { count } = await channel.call(kvService.range, { key, serializable: true });
    equal(count, 1);
    const { message } = await failure(channel.call(kvService.put, { key }, { timeoutMs: 100 }));
    match(message, /^context deadline exceeded \(Put/);
  });
});
