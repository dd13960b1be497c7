// Proves: a call finds a member that can serve it, whatever the others do, and a write is never applied twice.
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { text, utf8 } from '../../base/bytes.js';
import { kvService, maintenanceService, type WatchResponse, watchService } from '../../gen/api.js';
import { startTestedMember, type TestedMember } from '../../host/fixtures/member.js';
import { Relay } from '../../testing/relay.js';
import { grpcCode } from '../../wire/grpc/service.js';
import type { StreamEvents } from '../caller.js';
import { failure, rejection } from '../fixtures/failure.js';
import { type Reply, ScriptedServer } from '../fixtures/scripted-server.js';
import { Channel } from './channel.js';
import type { ChannelOptions } from './options.js';

const { put, range } = kvService;
/** Time limits are long, because the machine may be busy. */
const longTimeouts: ChannelOptions = { order: 'given', requestTimeoutMs: 60_000, dialTimeoutMs: 30_000 };
/** No server listens on this port. */
const nobody = 'http://127.0.0.1:1';

const get = async (channel: Channel, key: string) => {
  const { kvs } = await channel.call(range, { key: utf8(key) });
  return kvs.map(({ value }) => text(value));
};

/** Accepts connections and never answers. */
async function silentServer() {
  const server = createServer((socket) => socket.on('error', () => {})).listen(0, '127.0.0.1');
  await once(server, 'listening');
  server.unref();
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const scripted = (reply: (path: string) => Reply) => ScriptedServer.start([put.path, range.path], reply);

describe('a channel', () => {
  let member: TestedMember;
  before(async () => {
    member = await startTestedMember();
  });
  after(() => member.close());

  test('finds the endpoint that answers among others that refuse or hang', async () => {
    using channel = new Channel({ ...longTimeouts, endpoints: [nobody, await silentServer(), member.clientUrl] });
    await channel.call(put, { key: utf8('config/port'), value: utf8('8080') });
    deepEqual(await get(channel, 'config/port'), ['8080']);
  });

  test('goes on through another endpoint when one is cut off, and comes back to it', async () => {
    using one = await Relay.to(member.clientUrl);
    using two = await Relay.to(member.clientUrl);
    using channel = new Channel({ ...longTimeouts, endpoints: [one.url, two.url] });
    for (let i = 0; i < 10; i++) {
      await channel.call(put, { key: utf8('round'), value: utf8(`${i}`) });
      (i % 2 === 0 ? one : two).cut();
      deepEqual(await get(channel, 'round'), [`${i}`]);
    }
  });

  test('when a server is not heard any more, reads go elsewhere, but a write that it has applied is not repeated', async () => {
    for (const fault of ['mute', 'stick'] as const) {
      const key = utf8(`settings/${fault}`);
      using relay = await Relay.to(member.clientUrl);
      using channel = new Channel({
        ...longTimeouts,
        endpoints: [relay.url, member.clientUrl],
        keepaliveTimeoutMs: 500,
      });
      await channel.call(put, { key, value: utf8('before') });
      relay[fault]();
      const written = failure(channel.call(put, { key, value: utf8('after') }));
      const { kvs } = await channel.call(range, { key });
      deepEqual(
        kvs.map(({ value, version }) => [text(value), version]),
        [fault === 'mute' ? ['after', 2] : ['before', 1]],
      );
      const { code, message } = await written;
      equal(code, grpcCode.unavailable);
      match(message, /^keepalive ping not acked in time \(Put at http:\/\/127\.0\.0\.1:\d+\)$/);
    }
  });

  test('a member that hangs does not hold up reads, also if it was pinged just before', async () => {
    using relay = await Relay.to(member.clientUrl);
    const endpoints = [relay.url, member.clientUrl];
    // No ping ends the connection in time.
    using channel = new Channel({ ...longTimeouts, endpoints, keepaliveTimeoutMs: 600_000, requestTimeoutMs: 300_000 });
    const key = utf8('hung');
    await channel.call(put, { key, value: utf8('1') });
    relay.stick();
    deepEqual(await get(channel, 'hung'), ['1']);
    // From now on, writes avoid the member, too.
    await channel.call(put, { key, value: utf8('2') });
    deepEqual(await get(channel, 'hung'), ['2']);
  });

  test('a stream that begins as soon as its server is given up is served by another one', async () => {
    using relay = await Relay.to(member.clientUrl);
    using channel = new Channel({ ...longTimeouts, endpoints: [relay.url, member.clientUrl], keepaliveTimeoutMs: 500 });
    const watch = (events: StreamEvents<WatchResponse>) =>
      channel.open(watchService.watch, events).send({ createRequest: { key: utf8('a') } });
    await new Promise<unknown>((resolve, reject) => {
      watch({ message: () => relay.stick(), ended: () => watch({ message: resolve, ended: reject }) });
    });
  });

  test('a stream that a member does not answer, or refuses without a leader, is followed by one to another member', async () => {
    const open = (channel: Channel, events: StreamEvents<WatchResponse>) => {
      const stream = channel.open(watchService.watch, events);
      stream.send({ createRequest: { key: utf8('a') } });
      return stream;
    };
    const served = (channel: Channel) =>
      new Promise<unknown>((message, ended) => {
        open(channel, { message, ended });
      });
    using relay = await Relay.to(member.clientUrl);
    using hanging = new Channel({
      ...longTimeouts,
      endpoints: [relay.url, member.clientUrl],
      keepaliveTimeoutMs: 600_000,
    });
    await served(hanging);
    relay.stick();
    open(hanging, { message: () => {}, ended: () => {} }).cancel('unanswered');
    await served(hanging);

    await using lonely = await ScriptedServer.start([watchService.watch.path], () => 'noLeader');
    using rejected = new Channel({ ...longTimeouts, endpoints: [lonely.url, member.clientUrl] });
    await new Promise<unknown>((resolve) => {
      open(rejected, { message: () => {}, ended: resolve });
    });
    await served(rejected);
    equal(lonely.calls.length, 1);
  });

  test('a member without a leader has applied nothing, so even a write is repeated, elsewhere if possible', async () => {
    let failures = 3;
    await using lonely = await scripted(() => (failures-- > 0 ? 'noLeader' : undefined));
    using single = new Channel({ ...longTimeouts, endpoints: lonely.url });
    await single.call(put, { key: utf8('a') });
    equal(lonely.calls.length, 4);

    await using never = await scripted(() => 'noLeader');
    using both = new Channel({ ...longTimeouts, endpoints: [never.url, member.clientUrl] });
    await both.call(put, { key: utf8('led'), value: utf8('yes') });
    deepEqual(await get(both, 'led'), ['yes']);
  });

  test('a call that one member cannot serve goes to another, and fails if there is none', async () => {
    for (const rejection of ['notCapable', 'notSupportedForLearner'] as const) {
      await using unable = await scripted(() => rejection);
      using both = new Channel({ ...longTimeouts, endpoints: [unable.url, member.clientUrl] });
      await both.call(put, { key: utf8('able'), value: utf8(rejection) });
      using single = new Channel({ ...longTimeouts, endpoints: unable.url });
      equal((await failure(single.call(put, { key: utf8('able') }))).error, rejection);
    }
    await using incapable = await scripted(() => 'notCapable');
    using other = new Channel({ ...longTimeouts, endpoints: [incapable.url, nobody] });
    equal((await failure(other.call(put, { key: utf8('able') }))).error, 'notCapable');
  });

  test("a learner's refusal is not final while another endpoint has not answered", async () => {
    let rejections = 0;
    await using learner = await scripted(() => (rejections++ < 3 ? 'notSupportedForLearner' : undefined));
    using channel = new Channel({ ...longTimeouts, endpoints: [learner.url, nobody] });
    await channel.call(put, { key: utf8('able') });
    equal(rejections, 4);
  });

  test('an error that another attempt would not change is reported at once, with its place', async () => {
    using channel = new Channel({ ...longTimeouts, endpoints: member.clientUrl });
    const error = await failure(channel.call(put, { key: utf8('') }));
    equal(error.error, 'emptyKey');
    equal(error.text, 'etcdserver: key is not provided');
    equal(error.message, `etcdserver: key is not provided (Put at ${member.clientUrl})`);
  });

  test('after a timeout in the cluster, reads are repeated and writes are not', async () => {
    let responses = 0;
    await using slow = await scripted(() => (responses++ % 2 === 0 ? 'timeout' : undefined));
    using channel = new Channel({ ...longTimeouts, endpoints: slow.url });
    await channel.call(range, { key: utf8('a') });
    deepEqual(slow.calls, [range.path, range.path]);
    equal((await failure(channel.call(put, { key: utf8('a') }))).error, 'timeout');
    equal(slow.calls.length, 3);
  });

  test('clients spread over the members', async () => {
    await using one = await scripted(() => undefined);
    await using two = await scripted(() => undefined);
    for (let i = 0; i < 40; i++) {
      using channel = new Channel({ endpoints: [one.url, two.url], requestTimeoutMs: 60_000, dialTimeoutMs: 30_000 });
      await channel.call(range, { key: utf8('a') });
    }
    equal(one.calls.length > 0 && two.calls.length > 0, true);
  });

  test('a call can insist on one endpoint', async () => {
    using channel = new Channel({ ...longTimeouts, endpoints: [nobody, member.clientUrl] });
    const { version } = await channel.call(maintenanceService.status, {}, { endpoint: member.clientUrl });
    match(version, /^3\./);
    const rejected = () => channel.call(maintenanceService.status, {}, { endpoint: nobody, timeoutMs: 100 });
    equal(
      (await rejection(rejected)).message,
      `context deadline exceeded (Status): no endpoint can be reached: ${nobody}: dial tcp 127.0.0.1:1: connect: connection refused`,
    );
  });

  test('without any endpoint that answers, a call says why', async () => {
    using channel = new Channel({ endpoints: `${nobody},unix:///nowhere`, order: 'given', dialTimeoutMs: 100 });
    const { code, text: message } = await rejection(() => channel.call(put, { key: utf8('a') }));
    equal(code, grpcCode.unavailable);
    equal(
      message,
      `no endpoint can be reached: ${nobody}: dial tcp 127.0.0.1:1: connect: connection refused; ` +
        'unix:///nowhere: dial unix /nowhere: connect: no such file or directory',
    );
  });

  test('time limits and signals end a call wherever it is', async () => {
    await using silent = await scripted(() => 'silence');
    for (const endpoints of [silent.url, nobody, await silentServer()]) {
      using channel = new Channel({ ...longTimeouts, endpoints });
      const timeout = await failure(channel.call(put, { key: utf8('a') }, { timeoutMs: 50 }));
      equal(timeout.error, 'contextDeadlineExceeded');
      equal(timeout.code, grpcCode.deadlineExceeded);
      const aborting = new AbortController();
      const aborted = channel.call(put, { key: utf8('a') }, { signal: aborting.signal });
      const reason = new Error('the user has left');
      aborting.abort(reason);
      await rejects(aborted, reason);
      await rejects(channel.call(put, { key: utf8('a') }, { signal: aborting.signal }), reason);
    }
  });

  test('closing ends all calls at once, and refuses further ones', async () => {
    await using silent = await scripted(() => 'silence');
    const channel = new Channel({ ...longTimeouts, endpoints: silent.url });
    const calls = [1, 2, 3].map(() => failure(channel.call(put, { key: utf8('a') })));
    while (silent.calls.length < 3) await new Promise(setImmediate);
    channel.close();
    calls.push(failure(channel.call(put, { key: utf8('a') })));
    for (const { code, text: message } of await Promise.all(calls))
      deepEqual([code, message], [grpcCode.canceled, 'the client is closed']);
  });
});
