// Proves: over real sockets, snapshots arrive complete, are produced no faster than they are stored, and leave nothing
// behind if they are cut short.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, Socket } from 'node:net';
import { afterEach, type TestContext, test } from 'node:test';
import { Random } from '../../base/random.js';
import type { ExportedFiles } from '../../disk/snapshot/exported-files.js';
import { getRequest } from '../../member/ports/peers.js';
import { MessageEncoder } from '../../wire/peer/message-stream.js';
import { Writer } from '../../wire/proto/writer.js';
import { messageType } from '../../wire/raftpb/types.js';
import { a, b, badPeer, closeAll, Place, pair, snapMessage, TestDump, until, urlOf } from '../fixtures/peers.js';
import { SnapshotInbox } from './snapshot-inbox.js';

afterEach(closeAll);

async function turns() {
  for (let i = 0; i < 20; i++) await new Promise(setImmediate);
}

test('a snapshot is produced no faster than it is stored, and its message is delivered after it', async () => {
  const { left, right, stop } = await pair();
  right.intakeDelayMs = 2;
  const dump = new TestDump(new Random(3).bytes(8_000_000));
  let arrived: boolean | undefined;
  let aheadMax = 0;
  left.transport?.sendSnapshot(b, snapMessage(a, b, dump), dump, (ok) => {
    arrived = ok;
  });
  const watch = setInterval(() => {
    const taken = right.intakes[0]?.pieces.reduce((sum, piece) => sum + piece.length, 0) ?? 0;
    aheadMax = Math.max(aheadMax, dump.pulled - taken);
  }, 1);
  await until(() => arrived !== undefined, 'snapshot');
  clearInterval(watch);
  equal(arrived, true);
  equal(dump.closed, 1);
  ok(right.intakes[0]?.kept?.equals(dump.bytes));
  ok(aheadMax < 7_000_000, `${aheadMax} bytes ahead`);
  deepEqual(
    right.received.map(({ type }) => type),
    [messageType.snap],
  );
  equal(left.counters.of('b2').snapshotsSent, 1);
  equal(right.counters.of('a1').snapshotsReceived, 1);
  equal(right.counters.of('a1').snapshotsReceiving, 0);
  stop();
});

test('a snapshot of one piece is kept only after that piece has been written', async () => {
  const { left, right, stop } = await pair();
  right.intakeDelayMs = 20;
  const dump = new TestDump(new Random(4).bytes(1000));
  let arrived: boolean | undefined;
  left.transport?.sendSnapshot(b, snapMessage(a, b, dump), dump, (ok) => {
    arrived = ok;
  });
  await until(() => arrived !== undefined, 'snapshot');
  equal(arrived, true);
  ok(right.intakes[0]?.kept?.equals(dump.bytes));
  stop();
});

test('a snapshot whose handshake hangs fails soon after the dial timeout, so that raft can retry', async (t) => {
  const silent = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  t.after(() => silent.close());
  await once(silent, 'listening');
  const left = new Place(a);
  const transport = await left.start();
  t.mock.timers.enable({ apis: ['setTimeout'] });
  transport.add(b, [urlOf(silent).replace('http', 'https')]);
  const dump = new TestDump(new Uint8Array(1000));
  const results: boolean[] = [];
  transport.sendSnapshot(b, snapMessage(a, b, dump), dump, (arrived) => results.push(arrived));
  await turns();
  t.mock.timers.tick(5999);
  await turns();
  equal(results.length, 0);
  t.mock.timers.tick(1);
  await turns();
  deepEqual(results, [false]);
  equal(dump.closed, 1);
});

test('a peer that is short of space is offered both formats, although one of its two URLs is down', async (t) => {
  const { left, stop } = await pair();
  const paths = new Set<string | undefined>();
  const full = createHttpServer((request, response) => {
    if (request.method === 'POST') paths.add(request.url);
    request.resume().on('end', () => response.writeHead(500).end('no space left on device'));
  });
  const servers = [full, createServer((socket) => socket.destroy())];
  for (const server of servers) {
    t.after(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
  }
  left.files = { lengths: { catalog: 0 }, close() {} } as unknown as ExportedFiles;
  left.transport?.update(b, servers.map(urlOf));
  for (let i = 0; i < 3; i++) {
    const dump = new TestDump(new Uint8Array(10));
    await new Promise((resolve) => left.transport?.sendSnapshot(b, snapMessage(a, b, dump), dump, resolve));
  }
  deepEqual([...paths], ['/raft/snapshot/files', '/raft/snapshot']);
  stop();
});

test("a peer that has room for the value files, but not for their records, is offered etcd's format", async (t) => {
  const { left, stop } = await pair();
  const paths: unknown[] = [];
  const full = createHttpServer((request, response) => {
    if (request.method === 'POST') paths.push(request.url);
    const [status, body] = request.url?.endsWith('/files') ? [200, '{"token":"t"}'] : [500, 'no space left on device'];
    request.resume().on('end', () => response.writeHead(status).end(body));
  });
  t.after(() => full.close());
  await once(full.listen(0, '127.0.0.1'), 'listening');
  left.files = { lengths: { catalog: 0 }, chunks: () => [], close() {} } as unknown as ExportedFiles;
  left.transport?.update(b, [urlOf(full)]);
  for (let i = 0; i < 2; i++) {
    const dump = new TestDump(new Uint8Array(10));
    await new Promise((resolve) => left.transport?.sendSnapshot(b, snapMessage(a, b, dump), dump, resolve));
  }
  deepEqual(paths, ['/raft/snapshot/files', '/raft/snapshot/records', '/raft/snapshot']);
  stop();
});

test('a snapshot that is cut short leaves nothing behind, and both sides log it', async () => {
  const { left, right, stop } = await pair();
  right.intakeDelayMs = 10;
  const dump = new TestDump(new Uint8Array(20_000_000));
  let arrived: boolean | undefined;
  left.transport?.sendSnapshot(b, snapMessage(a, b, dump), dump, (ok) => {
    arrived = ok;
  });
  await until(() => right.intakes[0] !== undefined && right.intakes[0].pieces.length > 2, 'begin');
  left.transport?.stop();
  await until(() => right.intakes[0]?.aborted === true && arrived !== undefined, 'abort');
  equal(arrived, false);
  equal(dump.closed, 1);
  equal(right.received.length, 0);
  equal(right.counters.of('a1').snapshotRecvErrors, 1);
  ok(right.log.has('failed to save incoming database snapshot'));
  ok(left.log.has('failed to send database snapshot'));
  stop();
});

/** Starts a member on a mocked clock. `post` begins a snapshot whose database has 100 bytes. */
async function receiver(t: TestContext, terms: Record<string, number> = { a1: 1, c3: 2 }) {
  const place = new Place(b);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  await place.start();
  const post = async (sender = 'a1', path = '/raft/snapshot') => {
    const head = new Writer();
    new MessageEncoder().write(head, {
      ...snapMessage(a, b, new TestDump(new Uint8Array())),
      term: terms[sender] ?? 0,
    });
    const socket = connect(Number(new URL(place.url).port), '127.0.0.1').setNoDelay();
    t.after(() => socket.destroy());
    const sent = { socket, response: '' };
    socket.on('data', (bytes) => {
      sent.response += bytes;
    });
    const started = place.intakes.length;
    socket.write(`POST ${path} HTTP/1.1\r\nHost: b\r\nX-Etcd-Cluster-ID: 77\r\nX-Server-Version: 3.7.0\r\n`);
    socket.write(`X-Server-From: ${sender}\r\nContent-Length: ${head.at + 100}\r\n\r\n`);
    socket.write(head.bytes.subarray(0, head.at));
    do await turns();
    while (place.fileIntake === undefined && place.intakes.length === started && sent.response === '');
    return sent;
  };
  const pass = async (ms: number) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 10) {
      t.mock.timers.tick(10);
      await turns();
    }
  };
  return { place, post, pass };
}

test('a database ends after the read timeout, although another one keeps arriving', async (t) => {
  const { place, post, pass } = await receiver(t);
  const [stalled, slow] = [await post(), await post()];
  for (let i = 0; i < 2; i++) {
    slow.socket.write('x');
    await pass(3500);
  }
  ok(stalled.response.includes('failed to save KV snapshot (i/o timeout)'), stalled.response);
  ok(place.log.has('ended a stalled snapshot transfer'));
  deepEqual(
    place.intakes.map(({ aborted }) => aborted),
    [true, false],
  );
  equal(place.counters.of('a1').snapshotsReceiving, 1);
});

test('a transfer of files ends after the read timeout once all of its connections are silent', async (t) => {
  const { place, post, pass } = await receiver(t);
  place.fileIntake = { begin: async () => ({ token: '', present: {} }), write: async () => {}, has: async () => true };
  const [starved, slow] = [await post('a1', '/raft/snapshot/chunk'), await post('a1', '/raft/snapshot/chunk')];
  const idle = connect(Number(new URL(place.url).port), '127.0.0.1').resume();
  t.after(() => idle.destroy());
  idle.write('POST /raft/snapshot/chunk HTTP/1.1\r\nHost: b\r\nX-Etcd-Cluster-ID: 77\r\nX-Server-Version: 3.7.0\r\n');
  idle.write('X-Server-From: a1\r\nContent-Length: 0\r\n\r\n');
  for (let i = 0; i < 3; i++) {
    slow.socket.write('x');
    await pass(4000);
  }
  deepEqual([starved.response, slow.response, idle.readableEnded], ['', '', false]);
  await pass(3000);
  for (const { response } of [starved, slow]) ok(response.includes('i/o timeout'), response);
  ok(idle.readableEnded);
});

for (const [what, bytes] of [
  ['the list of files', 0],
  ['the middle of a database', 50e6],
  ['its end', 10],
] as const)
  test(`the sender gives up after twice the read timeout if a transfer stalls at ${what}`, async (t) => {
    const { place, pass } = await receiver(t);
    const silent = await badPeer((socket) => socket.pause());
    place.transport?.add(a, [silent.url]);
    const peer = place.transport?.peer(a);
    ok(peer);
    peer.status.features = ['format-5'];
    if (bytes === 0) place.files = { lengths: { catalog: 0 }, close() {} } as unknown as ExportedFiles;
    const dump = new TestDump(new Uint8Array(bytes));
    const results: boolean[] = [];
    peer.sendSnapshot(snapMessage(b, a, dump), dump, (arrived) => results.push(arrived));
    await pass(8000);
    equal(results.length, 0);
    await pass(12_000);
    deepEqual(results, [false]);
  });

for (const what of ['files', 'a database'])
  test(`a connection that sends ${what} has etcd's keepalive probes, which outlast an outage`, async (t) => {
    const { mock } = t.mock.method(Socket.prototype, 'setKeepAlive');
    const place = new Place(b);
    await place.start();
    let senderPort: number | undefined;
    const silent = await badPeer((socket) =>
      socket.on('data', (bytes) => {
        if (bytes.includes('POST /raft/snapshot')) senderPort = socket.remotePort;
      }),
    );
    place.transport?.add(a, [silent.url]);
    const peer = place.transport?.peer(a);
    ok(peer);
    peer.status.features = ['format-5'];
    if (what === 'files') place.files = { lengths: { catalog: 0 }, close() {} } as unknown as ExportedFiles;
    const dump = new TestDump(new Uint8Array(10));
    peer.sendSnapshot(snapMessage(b, a, dump), dump, () => {});
    await until(() => senderPort !== undefined, 'the request');
    const latest = mock.calls.findLast((call) => (call.this as Socket).localPort === senderPort);
    deepEqual(latest?.arguments, [true, 30_000, 15_000, 9]);
  });

for (const [what, urls] of [
  ['joined', undefined],
  ['moved', []],
] as const)
  test(`a leader that has ${what} unnoticed can be asked at the URL that came with its snapshot`, async () => {
    const [left, right] = [new Place(a), new Place(b)];
    const [leader, follower] = [await left.start(), await right.start()];
    leader.add(b, [right.url]);
    if (urls !== undefined) follower.add(a, urls);
    const dump = new TestDump(new Uint8Array(10));
    await new Promise((resolve) => leader.sendSnapshot(b, snapMessage(a, b, dump), dump, resolve));
    const probe = (triesAnnouncedUrls: boolean) =>
      new Promise((resolve) =>
        follower.request(a, { ...getRequest('/raft/probing', 0), triesAnnouncedUrls }, (response) =>
          resolve(response?.status),
        ),
      );
    deepEqual([await probe(false), await probe(true)], [undefined, 200]);
  });

for (const path of ['/raft/snapshot', '/raft/snapshot/records'])
  test(`a new leader's post to ${path} discards the former leader's partial snapshot at once`, async (t) => {
    const { place, post, pass } = await receiver(t);
    const former = await post();
    place.intakeDelayMs = 20;
    former.socket.write(new Uint8Array(50));
    await post('c3', path);
    await pass(50);
    equal(place.intakes[0]?.aborted, true);
    // After a refusal, etcd would count this member as down.
    former.socket.write(new Uint8Array(50));
    await pass(50);
    ok(former.response.startsWith('HTTP/1.1 204'), former.response);
    deepEqual([place.intakes[0]?.pieces.length, place.received.length], [1, 0]);
  });

test("a former leader's late requests do not end the new leader's transfer", async (t) => {
  const { place, post, pass } = await receiver(t);
  const current = await post('c3');
  await post('a1');
  await post('a1', '/raft/snapshot/files');
  await post('a1', '/raft/snapshot/chunk');
  await post('a1', '/raft/snapshot/records');
  current.socket.write(new Uint8Array(100));
  await pass(100);
  ok(current.response.startsWith('HTTP/1.1 204'), current.response);
  equal(place.received.length, 1);
});

test("a repair's second source does not end the transfer from its first", async (t) => {
  const { place, post, pass } = await receiver(t, { a1: 0, c3: 0 });
  const first = await post();
  await pass(2000);
  await post('c3');
  first.socket.write(new Uint8Array(100));
  await pass(100);
  ok(first.response.startsWith('HTTP/1.1 204'), first.response);
  equal(place.received.length, 1);
});

test('a second transfer of the same term leaves the first alone, even during a dropout', async (t) => {
  const { place, post, pass } = await receiver(t);
  await post();
  await pass(2000);
  await post();
  equal(place.intakes[0]?.aborted, false);
});

test('the read timeout does not count the time that a snapshot waits for the disk', async (t) => {
  const { place, post, pass } = await receiver(t);
  place.intakeDelayMs = 8000;
  const sent = await post();
  for (let half = 0; half < 2; half++) {
    sent.socket.write(new Uint8Array(50));
    await pass(9000);
  }
  ok(sent.response.startsWith('HTTP/1.1 204'), sent.response);
});

test('a read timeout of a year neither ends a transfer nor holds on to a closed connection', async (t) => {
  const { place, post, pass } = await receiver(t);
  place.timeouts.readMs = 365 * 86_400_000;
  const sent = await post();
  await pass(1000);
  equal(sent.response, '');
  const { mock } = t.mock.method(SnapshotInbox.prototype, 'tick');
  sent.socket.resetAndDestroy();
  await pass(1000);
  const inbox = mock.calls[0]?.this;
  ok(inbox instanceof SnapshotInbox);
  equal(inbox.connections, 0);
});

test('sending stops when the dump is lost, and raft is told', async () => {
  const { left, right, stop } = await pair();
  right.intakeDelayMs = 10;
  const dump = new TestDump(new Uint8Array(20_000_000));
  let arrived: boolean | undefined;
  left.transport?.sendSnapshot(b, snapMessage(a, b, dump), dump, (ok) => {
    arrived = ok;
  });
  await until(() => right.intakes[0] !== undefined && right.intakes[0].pieces.length > 2, 'begin');
  const { pulled } = dump;
  dump.lost();
  await until(() => arrived !== undefined, 'end');
  equal(arrived, false);
  equal(dump.pulled, pulled);
  equal(dump.closed, 1);
  stop();
});

test('a peer whose streams are open is active again after a failed post', async () => {
  const { left, stop } = await pair();
  const dump = new TestDump(new Uint8Array(10));
  const arrived = new Promise((resolve) => left.transport?.sendSnapshot(b, snapMessage(a, a, dump), dump, resolve));
  equal(await arrived, false);
  equal(left.transport?.activeSinceMs(b), undefined);
  await until(() => left.transport?.activeSinceMs(b) !== undefined, 'the peer to be active');
  stop();
});
