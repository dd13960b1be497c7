// Proves, under a real limit of 256 MiB: leaked connections end neither a member nor a proxy, whatever they have carried,
// and clients of other hosts are still served. No connection is closed for its buffers, so watches last.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import { test } from 'node:test';
import { createSecureContext } from 'node:tls';
import { create, toBinary } from '@bufbuild/protobuf';
import { KV, Watch } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Certificates } from '../../harness/certificates.js';
import { ControlGroup } from '../../harness/control-group.js';
import { freePort, Member } from '../../harness/member.js';
import { startProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { requireRoot } from '../../harness/root.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

requireRoot('for control groups');
const limitBytes = 256 << 20;
const [tiny, small, half, medium, large] = [100, 7500, 50_000, 100_000, 1_000_000];

/** A transaction that sends a value of this size and receives one, without making the database grow. */
function exchangeOf(bytes) {
  const key = Buffer.from(String(bytes));
  const compare = [{ key, target: 3, targetUnion: { case: 'value', value: Buffer.alloc(bytes) } }];
  const failure = [{ request: { case: 'requestRange', value: { key } } }];
  return frame(KV.method.txn, { compare, failure });
}

function frame({ input }, request) {
  const framed = Buffer.concat([Buffer.alloc(5), toBinary(input, create(input, request))]);
  framed.writeUInt32BE(framed.length - 5, 1);
  return framed;
}

/** Resolves to whether a response of at least this size has arrived. */
const receives = (stream, bytes) =>
  new Promise((resolve) => {
    let left = bytes;
    stream.on('data', ({ length }) => (left -= length)).on('error', () => {});
    stream.on('close', () => resolve(left <= 0));
  });

/** Each opens a connection that stays open, and returns a function that makes one request on it. */
const protocols = {
  gRPC(t, url, options) {
    const session = http2.connect(url, { ...options, settings: { initialWindowSize: 2 * large } });
    session.on('error', () => {}).on('connect', () => session.destroyed || session.setLocalWindowSize(2 * large));
    defer(t, () => session.destroy());
    const head = { ':method': 'POST', ':path': '/etcdserverpb.KV/Txn', 'content-type': 'application/grpc' };
    return (bytes) => !session.destroyed && receives(session.request(head).end(exchangeOf(bytes)), bytes);
  },
  JSON(t, url, options) {
    const { Agent, request } = url.startsWith('https') ? https : http;
    const agent = new Agent({ ...options, keepAlive: true });
    defer(t, () => agent.destroy());
    return (bytes) =>
      new Promise((resolve) =>
        request(`${url}/v3/kv/range`, { method: 'POST', agent }, (response) => resolve(receives(response, bytes)))
          .on('error', () => resolve(false))
          .end(JSON.stringify({ key: btoa(bytes) })),
      );
  },
};

/** Each resolves to the stream of a watch that has got a large event. */
const watches = {
  gRPC(t, url, options) {
    const session = http2.connect(url, options).on('error', () => {});
    defer(t, () => session.destroy());
    const head = { ':method': 'POST', ':path': '/etcdserverpb.Watch/Watch', 'content-type': 'application/grpc' };
    const stream = session.request(head);
    const value = { key: Buffer.from(String(medium)), startRevision: 1n };
    stream.write(frame(Watch.method.watch, { requestUnion: { case: 'createRequest', value } }));
    return untilEvent(stream);
  },
  async JSON(t, url, options) {
    const agent = new https.Agent({ ...options, keepAlive: true });
    defer(t, () => agent.destroy());
    const request = https.request(`${url}/v3/watch`, { method: 'POST', agent });
    request.end(JSON.stringify({ create_request: { key: btoa(medium), start_revision: 1 } }));
    return untilEvent((await once(request, 'response'))[0]);
  },
};

async function untilEvent(stream) {
  let bytes = 0;
  stream.on('data', ({ length }) => (bytes += length)).on('error', () => {});
  await waitFor('the event', () => bytes >= medium);
  return stream;
}

/** Resolves to the number of requests that were served. */
async function repeat(count, request) {
  let [begun, served] = [0, 0];
  const work = async () => {
    while (begun < count) if (await request(begun++)) served++;
  };
  await Promise.all([work(), work(), work(), work()]);
  return served;
}

async function fill(member) {
  await member.start().ready();
  const etcd = member.connect();
  for (const bytes of [tiny, small, half, medium, large]) await etcd.put(String(bytes), 'x'.repeat(bytes));
  await etcd.close();
}

async function startMember(t, bytes = limitBytes) {
  const certificates = new Certificates(tempDir(t));
  const member = await Member.create(t, { certificates });
  new ControlGroup(t, 'memory', member).limitMemory(bytes);
  await fill(member);
  const secureContext = createSecureContext(certificates.client('good'));
  return { server: member.process, url: member.url, secureContext, connect: () => member.connect() };
}

async function survives(t, { server, url, secureContext }, open, isFull = true) {
  ok(server.isRunning, 'it was killed');
  ok(await open(t, url, { secureContext, localAddress: '127.0.0.2' })(large), 'another host is served');
  if (isFull) await server.logged('closed connections because the memory limit leaves no room for more');
  const status = readFileSync(`/proc/${server.pid}/status`, 'utf8');
  const [peak, files] = ['VmHWM', 'RssFile'].map((name) => new RegExp(`${name}:\\s*(\\d+)`).exec(status)[1]);
  t.diagnostic(`peak without mapped files: ${(peak - files) >> 10} MiB`);
}

for (const [protocol, count, bytes, admitted] of [
  ['gRPC', 1500, medium, 965],
  ['gRPC', 700, large, 700],
  ['JSON', 300, large, 275],
])
  test(`a member survives ${count} leaked TLS connections that carry ${bytes} bytes of ${protocol}`, async (t) => {
    const [member, open] = [await startMember(t), protocols[protocol]];
    const { url, secureContext } = member;
    const served = await repeat(count, () => open(t, url, { secureContext })(bytes));
    ok(served >= admitted, `${served} were served`);
    await survives(t, member, open, served < count);
  });

for (const [mib, admitted] of [
  [256, 965],
  [2048, 1600],
])
  test(`a member of ${mib} MiB admits ${admitted} connections, which carry large values only later`, async (t) => {
    const member = await startMember(t, mib * 2 ** 20);
    const { url, secureContext } = member;
    const opened = [];
    await repeat(1600, (at) => {
      opened[at] = protocols.gRPC(t, url, { secureContext });
      return opened[at](small);
    });
    const served = await repeat(1600, (at) => opened[at](medium));
    ok(served >= admitted, `${served} were served`);
    if (mib === 256) await survives(t, member, protocols.gRPC);
    else equal(await repeat(1600, (at) => opened[at](small)), 1600);
  });

test('a member of 512 MiB closes none of 1,200 connections whose buffers fit into its memory', async (t) => {
  const { url, secureContext } = await startMember(t, 512 * 2 ** 20);
  const opened = Array.from({ length: 1200 });
  await repeat(opened.length, (at) => {
    opened[at] = protocols.gRPC(t, url, { secureContext });
    return opened[at](half);
  });
  equal(await repeat(opened.length, (at) => opened[at](tiny)), opened.length);
});

test('leaked connections end no watch', async (t) => {
  const member = await startMember(t);
  const { url, secureContext } = member;
  const streams = await Promise.all(Object.values(watches).map((watch) => watch(t, url, { secureContext })));
  await repeat(700, () => protocols.gRPC(t, url, { secureContext })(large));
  await survives(t, member, protocols.gRPC, false);
  deepEqual(
    streams.map((stream) => stream.readableEnded || stream.destroyed),
    [false, false],
  );
});

test('a member survives new keys that take the memory of leaked connections', async (t) => {
  const { server, url, secureContext, connect } = await startMember(t);
  // The newest connections of a host are closed first, so the writer must be older than the leaked ones.
  const etcd = connect();
  await etcd.count();
  await repeat(900, () => protocols.gRPC(t, url, { secureContext })(medium));
  let count = 0;
  const key = () => [...String(count++)].reverse().join('').padEnd(1000, 'k');
  while (server.isRunning && !server.stderr.includes('refusing new keys')) {
    ok(count < 200_000, 'new keys are never rejected');
    await Promise.allSettled(Array.from({ length: 400 }, () => etcd.put(key(), 'v')));
  }
  ok(server.isRunning, 'it was killed');
});

const proxies = {
  'gRPC proxy': {
    scheme: 'https',
    open: protocols.gRPC,
    admitted: 728,
    args: (address, member, tls) => [
      'grpc-proxy',
      'start',
      `--listen-addr=${address}`,
      `--advertise-client-url=${address}`,
      `--endpoints=${member.url}`,
      ...tls,
    ],
  },
  'v2 proxy': {
    scheme: 'https',
    open: protocols.JSON,
    admitted: 647,
    args: (address, member, tls) => [
      '--proxy=on',
      `--listen-client-urls=https://${address}`,
      `--initial-cluster=${member.name}=${member.peerUrl}`,
      `--data-dir=${member.dataDir}-proxy`,
      ...tls,
    ],
  },
  'TCP gateway': {
    scheme: 'http',
    open: protocols.JSON,
    admitted: 5824,
    args: (address, member) => ['gateway', 'start', `--listen-addr=${address}`, `--endpoints=127.0.0.1:${member.port}`],
  },
};

for (const [name, { scheme, open, admitted, args }] of Object.entries(proxies))
  test(`the ${name} admits about ${admitted} connections`, async (t) => {
    const [member, port, certificates] = [await Member.create(t), await freePort(), new Certificates(tempDir(t))];
    await fill(member);
    const file = certificates.issue('proxy', { hosts: ['127.0.0.1'] });
    const flags = args(`127.0.0.1:${port}`, member, [`--cert-file=${file}.crt`, `--key-file=${file}.key`]);
    const group = new ControlGroup(t, 'memory', { port, stop: (signal) => server.stop(signal) });
    group.limitMemory(limitBytes);
    const server = startProcess(t, group.wrap(commandOf('quorate', ...flags)));
    const [url, secureContext] = [`${scheme}://127.0.0.1:${port}`, createSecureContext(certificates.client('good'))];
    await waitFor('the proxy', () => open(t, url, { secureContext })(tiny));
    const opened = [];
    const served = await repeat(admitted + 200, (at) => {
      opened[at] = open(t, url, { secureContext });
      return opened[at](tiny);
    });
    // A few more get the places that are kept for probes.
    ok(Math.abs(served - admitted) <= 20, `${served} were served`);
    const used = Math.min(900, admitted - 20);
    equal(await repeat(used, (at) => opened[at](medium)), used);
    await survives(t, { server, url, secureContext }, open);
  });

test('the TCP gateway passes on large values within 96 MiB', async (t) => {
  const [member, port] = [await Member.create(t), await freePort()];
  await fill(member);
  const group = new ControlGroup(t, 'memory', { port, stop: (signal) => server.stop(signal) });
  group.limitMemory(96 << 20);
  const flags = proxies['TCP gateway'].args(`127.0.0.1:${port}`, member);
  const server = startProcess(t, group.wrap(commandOf('quorate', ...flags)));
  const open = () => protocols.gRPC(t, `http://127.0.0.1:${port}`, {});
  await waitFor('the gateway', () => open()(tiny));
  const callers = Array.from({ length: 16 }, open);
  for (let round = 0; round < 20; round++)
    ok((await Promise.all(callers.map((call) => call(large)))).every(Boolean), `round ${round}`);
  ok(server.isRunning);
});
