// Proves: clients that ask for 20 MB and read none of it fit into 256 MiB of memory, in a member and in each proxy, and
// hold up no write.
import { equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { KV } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { tempDir } from '../../harness/scope.js';
import { grpcRequest } from './grpc-request.js';
import {
  checkMemory,
  grpcProxyArgs,
  requestText,
  sendWithoutReading,
  startSmallMember,
  startSmallProxy,
} from './small-member.js';

const options = { skip: process.platform !== 'linux', timeout: 120_000 };
const readers = 15;
const count = 20;
const large = 'x'.repeat(1_000_000);
const range = { key: btoa('big/'), range_end: btoa('big0') };
const grpcRange = { key: Buffer.from('big/'), rangeEnd: Buffer.from('big0') };

async function putV2(member, text = large) {
  for (let i = 0; i < count; i++) {
    const body = new URLSearchParams({ value: text });
    await (await fetch(`${member.url}/v2/keys/big/${i}?noValueOnSuccess=true`, { method: 'PUT', body })).text();
  }
}

async function putV3(member, keyOf = (i) => `big/${i}`, value = large) {
  const etcd = member.connect();
  for (let i = 0; i < count; i++) await etcd.put(keyOf(i), value);
}

/** Starts clients that do not read. The member has served them as far as it will once another client has read all. */
async function stall(t, port, method, target, body) {
  const request = requestText(method, target, body);
  await Promise.all(Array.from({ length: readers }, () => sendWithoutReading(t, port, request)));
  const response = await fetch(`http://127.0.0.1:${port}${target}`, { method, body });
  equal(response.status, 200);
  return (await response.arrayBuffer()).byteLength;
}

async function stallGrpc(t, url, method, fields) {
  const message = toBinary(method.input, create(method.input, fields));
  const send = () => grpcRequest(t, url, `/etcdserverpb.KV/${method.name}`, message);
  await Promise.all(Array.from({ length: readers }, () => once(send(), 'response')));
  let bytes = 0;
  for await (const piece of send()) bytes += piece.length;
  return bytes;
}

const whole = count * large.length;

test('v2 listings', options, async (t) => {
  const member = await startSmallMember(t);
  await putV2(member);
  const paused = await fetch(`${member.url}/v2/keys/big`);
  ok((await stall(t, member.port, 'GET', '/v2/keys/big')) > whole);
  await putV2(member, 'new');
  const { node } = await paused.json();
  equal(node.nodes.filter(({ value }) => value === large).length, count, 'a slow client gets the keys as they were');
  checkMemory(t, member.process.pid);
});

test('v2 watches', options, async (t) => {
  const member = await startSmallMember(t);
  const request = requestText('GET', '/v2/keys/big?wait=true&recursive=true&stream=true');
  await Promise.all(Array.from({ length: readers }, () => sendWithoutReading(t, member.port, request)));
  for (let round = 0; round < 10; round++) await putV2(member, large.slice(0, 200_000));
  checkMemory(t, member.process.pid);
});

test('ranges and watches in JSON', options, async (t) => {
  const member = await startSmallMember(t);
  await putV3(member);
  const watch = requestText('POST', '/v3/watch', JSON.stringify({ create_request: { ...range, start_revision: 1 } }));
  await Promise.all(Array.from({ length: readers }, () => sendWithoutReading(t, member.port, watch)));
  ok((await stall(t, member.port, 'POST', '/v3/kv/range', JSON.stringify(range))) > whole);
  checkMemory(t, member.process.pid);
});

test('snapshots', options, async (t) => {
  const member = await startSmallMember(t);
  await putV3(member);
  ok((await stall(t, member.port, 'POST', '/v3/maintenance/snapshot', '{}')) > whole);
  checkMemory(t, member.process.pid);
});

test('transactions that read', options, async (t) => {
  const member = await startSmallMember(t);
  await putV3(member);
  const success = Array.from({ length: 3 }, () => ({ request: { case: 'requestRange', value: grpcRange } }));
  ok((await stallGrpc(t, member.url, KV.method.txn, { success })) > success.length * whole);
  const json = JSON.stringify({ success: [{ request_range: range }] });
  ok((await stall(t, member.port, 'POST', '/v3/kv/txn', json)) > whole);
  checkMemory(t, member.process.pid);
});

test("the dashboard's pages of long keys", options, async (t) => {
  const member = await startSmallMember(t);
  await putV3(member, (i) => `big/${i}${large}`, '');
  for (const query of ['under=big/', 'contains=x'])
    ok((await stall(t, member.port, 'GET', `/quorate/keys?${query}`)) > large.length);
  checkMemory(t, member.process.pid);
});

test('the gRPC proxy', options, async (t) => {
  const member = await startSmallMember(t);
  await putV3(member);
  const proxy = await startSmallProxy(t, (address) => grpcProxyArgs(t, member, address));
  ok((await stallGrpc(t, proxy.url, KV.method.range, grpcRange)) > whole);
  checkMemory(t, proxy.pid);
});

test('the HTTP proxy and the TCP gateway', options, async (t) => {
  const member = await startSmallMember(t);
  await putV2(member);
  for (const argsOf of [
    (address) => [
      '--proxy=on',
      `--listen-client-urls=http://${address}`,
      `--initial-cluster=${member.initialCluster}`,
      `--data-dir=${tempDir(t)}`,
    ],
    (address) => ['gateway', 'start', `--endpoints=${member.endpoint}`, `--listen-addr=${address}`],
  ]) {
    const proxy = await startSmallProxy(t, argsOf);
    ok((await stall(t, proxy.port, 'GET', '/v2/keys/big')) > whole);
    checkMemory(t, proxy.pid);
  }
});
