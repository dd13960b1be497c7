// Proves: over real sockets and with users, Raft's routes serve members and those whom a peer vouches for, and nobody else.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { createConnection } from 'node:net';
import { afterEach, test } from 'node:test';
import { idToHex, type MemberId } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { Writer } from '../../wire/proto/writer.js';
import { writeMessage } from '../../wire/raftpb/codec.js';
import { messageType } from '../../wire/raftpb/types.js';
import {
  a,
  b,
  badPeer,
  stranger as c,
  closeAll,
  cluster,
  message,
  opened,
  Place,
  pair,
  peerHeaders,
  snapMessage,
  TestDump,
  until,
} from '../fixtures/peers.js';
import { proofHeaders } from './member-proofs.js';

afterEach(closeAll);

let processes = 0;
async function withUsers(id: MemberId): Promise<Place> {
  const admissionRecord = { hasUsers: true, unannounced: [] };
  const place = Object.assign(new Place(id), { admissionRecord, processId: `process-${processes++}` });
  await place.start();
  return place;
}

const logged = ({ log }: Place, start: string) => log.lines.filter(({ msg }) => msg.startsWith(start)).length;

async function connect(one: Place, other: Place): Promise<void> {
  const before = logged(one, 'established TCP');
  one.transport?.add(other.id, [other.url]);
  other.transport?.add(one.id, [one.url]);
  await until(() => logged(one, 'established TCP') >= before + 4, 'streams');
}

/** Sends the head of a request in the name of `b`. */
function open(to: Place, method: string, path: string, headers = {}) {
  const request = httpRequest(to.url + path, { method, headers: { ...peerHeaders, ...headers }, agent: false });
  const response = new Promise<IncomingMessage | undefined>((resolve) =>
    request.on('response', resolve).on('error', () => resolve(undefined)),
  );
  opened.push(() => request.destroy());
  request.flushHeaders();
  return { request, response };
}

async function statusOf(to: Place, method: string, path: string, headers = {}) {
  const { request, response } = open(to, method, path, headers);
  const body = new Writer();
  if (method === 'POST') writeMessage(body, message(messageType.heartbeat, b, a));
  request.end(body.bytes.subarray(0, body.at));
  return (await response)?.statusCode;
}

const stream = `/raft/stream/message/${idToHex(b)}`;
const guarded = [`GET ${stream}`, 'POST /raft', 'POST /raft/snapshot', 'POST /raft/snapshot/chunk'];
const statusesAt = (to: Place, headers = {}) =>
  Promise.all(guarded.map((each) => statusOf(to, ...(each.split(' ') as [string, string]), headers)));

/** Responds to every request like a member of etcd to a request for a stream. */
const etcdAt = (clusterId: bigint) =>
  badPeer((socket) =>
    socket.once('data', () =>
      socket.write(`HTTP/1.1 200 OK\r\nX-Etcd-Cluster-ID: ${idToHex(clusterId)}\r\nTransfer-Encoding: chunked\r\n\r\n`),
    ),
  );

test('only the proof that a member has made for this recipient passes', async () => {
  const [left, right] = [await withUsers(a), await withUsers(b)];
  await connect(left, right);
  const probe = await fetch(`${right.url}/raft/probing`, { headers: { 'x-server-from': idToHex(a) } });
  const hash = probe.headers.get('x-quorate-proof-hash');
  ok(hash);
  const sender = { memberId: b, proofSecret: right.proofSecret };
  const forgeries = [
    {},
    { 'x-quorate-proof': '' },
    { 'x-quorate-proof': hash },
    proofHeaders(sender, c),
    { ...proofHeaders(sender, a), 'X-Server-From': idToHex(c) },
  ];
  for (const headers of forgeries) deepEqual(await statusesAt(left, headers), [503, 503, 503, 503]);
  deepEqual(
    [left.received, left.intakes, logged(left, 'closed TCP'), logged(left, 'added new remote')],
    [[], [], 0, 0],
  );
  equal(await statusOf(left, 'POST', '/raft', proofHeaders(sender, a)), 204);

  left.removed.add(b);
  left.transport?.remove(b);
  deepEqual(await statusesAt(left, proofHeaders(sender, a)), [410, 500, 500, 500]);
});

test('a snapshot that waits for the check of its sender arrives intact', async () => {
  const [left, right] = [await withUsers(a), await withUsers(b)];
  // The delay lets the snapshot's head arrive before any check has ended.
  const slow = await badPeer((socket) =>
    setTimeout(() => {
      const onward = createConnection(Number(new URL(right.url).port), '127.0.0.1').on('error', () => {});
      socket.pipe(onward).pipe(socket);
    }, 500),
  );
  left.transport?.add(b, [slow.url]);
  right.transport?.add(a, [left.url]);
  const dump = new TestDump(new Random(1).bytes(3_000_000));
  ok(await new Promise((resolve) => right.transport?.sendSnapshot(a, snapMessage(b, a, dump), dump, resolve)));
  ok(left.intakes[0]?.kept?.equals(dump.bytes));
});

for (const knows of ['nothing', 'a stale URL'])
  test(`a peer vouches for a leader of which a member knows ${knows}`, async () => {
    const [lagging, leader, peer] = [await withUsers(a), await withUsers(b), await withUsers(c)];
    await connect(lagging, peer);
    if (knows !== 'nothing') lagging.transport?.add(b, [(await badPeer((socket) => socket.destroy())).url]);
    const proof = proofHeaders({ memberId: b, proofSecret: leader.proofSecret }, a);
    equal(await statusOf(lagging, 'POST', '/raft', proof), 503);
    await connect(peer, leader);
    equal(await statusOf(lagging, 'POST', '/raft', { 'x-quorate-proof': 'invented' }), 503);
    equal(await statusOf(lagging, 'POST', '/raft', proof), 204);
  });

test('a peer vouches for an unknown leader that runs etcd', async () => {
  const [lagging, peer] = [await withUsers(a), await withUsers(c)];
  await connect(lagging, peer);
  peer.transport?.add(b, [(await etcdAt(cluster)).url]);
  await until(() => peer.counters.portOpenedBy === 'member', 'the open port');
  equal(await statusOf(lagging, 'POST', '/raft'), 204);
  equal(lagging.counters.portOpenedBy, 'member');
});

test('a member that has gone back to etcd loses no message that it posts before its peer has dialed it', async () => {
  const [left, right] = [await withUsers(a), await withUsers(b)];
  await connect(left, right);
  right.stop();
  await until(() => logged(left, 'lost TCP') >= 2, 'the end of the streams');
  const etcd = await etcdAt(cluster);
  const status = statusOf(left, 'POST', '/raft');
  setTimeout(() => left.transport?.update(b, [etcd.url]), 50);
  deepEqual([await status, left.received.length], [204, 1]);
});

test("another cluster's etcd at a member's URL opens nothing", async () => {
  const place = await withUsers(a);
  place.transport?.add(b, [(await etcdAt(cluster + 1n)).url]);
  await until(() => logged(place, 'established TCP') > 0, 'its response');
  deepEqual(await statusesAt(place), [503, 503, 503, 503]);
});

test("the removal of the last member of etcd ends a stranger's stream", async () => {
  const [left, right] = [await withUsers(a), await withUsers(b)];
  await connect(left, right);
  right.stop();
  left.transport?.add(c, [(await etcdAt(cluster)).url]);
  await until(() => left.admissionRecord.unannounced.includes(c), 'the record');
  const response = await open(left, 'GET', stream, { 'x-quorate-proof': 'invented' }).response;
  equal(response?.resume().on('error', () => {}).statusCode, 200);
  left.transport?.remove(c);
  await until(() => response.closed, 'the end of the stream');
  deepEqual(left.admissionRecord.unannounced, []);
});

test("new users end a stranger's open requests before the next message, and keep the members' streams", async () => {
  const { left, right } = await pair();
  const third = new Place(c);
  await third.start();
  await connect(left, third);
  right.stop();
  const stolen = await open(left, 'GET', stream).response;
  ok(stolen?.statusCode === 200);
  let received = '';
  stolen.on('data', (chunk) => (received += chunk)).on('error', () => {});
  const post = open(left, 'POST', '/raft', { 'Content-Length': '100', Expect: '100-continue' });
  await new Promise((resolve) => post.request.on('continue', resolve));

  const context = new TextEncoder().encode('hidden');
  for (const to of [b, c]) left.transport?.send(to, message(messageType.heartbeat, a, to, { context }));
  left.transport?.setStoredUsers(true, true);
  equal(await post.response, undefined);
  await until(() => stolen.closed && third.received.length === 1, 'the end of the stream, and the message');
  deepEqual([received.includes('hidden'), logged(third, 'lost TCP')], [false, 0]);
});

test("a member that has missed `auth enable` learns of it from a peer's response", async () => {
  const [lagging, peer] = [new Place(a), await withUsers(c)];
  await lagging.start();
  equal(await statusOf(lagging, 'POST', '/raft'), 204);
  await connect(lagging, peer);
  equal(await statusOf(lagging, 'POST', '/raft'), 503);
});

test('a clone is still told to stop, and a stranger cannot make a member redial', async () => {
  const [left, first, clone] = [await withUsers(a), await withUsers(b), await withUsers(b)];
  await connect(left, first);
  equal(await statusOf(left, 'GET', stream, { 'x-quorate-process': 'invented' }), 503);
  clone.transport?.add(a, [left.url]);
  await until(() => clone.displaced > 0, 'the rejection');
  deepEqual([first.displaced, logged(left, 'established TCP')], [0, 4]);
});

test('a member that cannot be dialed is reported on both sides, until it can', async () => {
  const [left, right] = [await withUsers(a), await withUsers(b)];
  left.transport?.add(b, [(await badPeer((socket) => socket.destroy())).url]);
  right.transport?.add(a, [left.url]);
  const rejected = () => `${[...left.counters.of('b2').rejectedProofs]}/${[...right.counters.of('a1').rejectedProofs]}`;
  await until(() => rejected() === 'peer/own', 'both reports');
  for (const { log } of [left, right])
    equal(log.lines.filter(({ fields }) => `${fields['what-to-do']}`.includes('--allow-unproven-peers')).length, 1);
  deepEqual([right.removedByPeer, right.displaced], [0, 0]);
  left.transport?.update(b, [right.url]);
  await until(() => rejected() === '/', 'the end of both reports');
});
