// Proves: over HTTP/1, HTTP/2 and WebSocket, a large JSON request waits for its turn, a stalled sender is refused,
// and a slow reader gets every byte although the member holds little for it. The simulator does this for gRPC.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import http2 from 'node:http2';
import net from 'node:net';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { connect } from '../client/index.js';
import { ofServer, testCa } from '../net/fixtures/tls-files.js';
import { socketOptions } from '../net/socket-options.js';
import { errors } from '../wire/errors.js';
import { occupy, startMemberWithBudget, until } from './fixtures/budget.js';

const mib = 2 ** 20;
const base64 = (plain: string) => Buffer.from(plain).toString('base64');
const textOf = (length: number) => randomBytes(length / 2).toString('hex');
const putOf = (value: string) => Buffer.from(JSON.stringify({ key: base64('k'), value: base64(value) }));

async function start(t: TestContext, isSecure = false) {
  const { member, transit } = await startMemberWithBudget({
    member: { memoryLimitBytes: 256 * mib },
    ...(isSecure && { tls: ofServer }),
  });
  const etcd = connect(member.clientUrl, isSecure ? { tls: { ca: testCa.cert } } : {});
  const closeables: { destroy(): void }[] = [];
  t.after(async () => {
    for (const each of closeables) each.destroy();
    await etcd.close();
    await member.close();
  });
  const address = { host: '127.0.0.1', port: Number(new URL(member.clientUrl).port) };
  const dial = () => {
    const socket = isSecure ? tls.connect({ ...address, ca: testCa.cert }) : net.connect(address);
    closeables.push(socket);
    return socket;
  };
  return { etcd, transit, dial };
}

type Dial = () => net.Socket;

interface Peer {
  write(part: Buffer): void;
  end(part: Buffer): void;
  /** The response's status, once it has arrived. */
  status(): number | undefined;
  /** The complete chunks or frames of the response so far, or its complete body if it has neither. */
  pieces(): string[];
  /** Whether the request was refused without a response: by REFUSED_STREAM, or by closing the WebSocket. */
  isRefused?(): boolean;
  readonly input: { pause(): void; resume(): void };
}

/** Sends `head`, and splits what follows the response's head with `next`, which returns a piece's bounds. */
function rawPeer(
  dial: Dial,
  head: string,
  next: (bytes: Buffer, head: string) => [number, number, number] | undefined,
) {
  const socket = dial();
  const [chunks, pieces] = [[] as Buffer[], [] as string[]];
  let responseHead = '';
  socket.on('data', (chunk: Buffer) => chunks.push(chunk)).write(`${head}\r\nHost: 127.0.0.1\r\n\r\n`);
  const parse = () => {
    let bytes = Buffer.concat(chunks.splice(0));
    if (responseHead === '' && bytes.includes('\r\n\r\n')) {
      responseHead = bytes.toString('latin1', 0, bytes.indexOf('\r\n\r\n') + 4);
      bytes = bytes.subarray(responseHead.length);
    }
    for (let piece = next(bytes, responseHead); responseHead !== '' && piece && piece[2] <= bytes.length;) {
      pieces.push(bytes.toString('utf8', piece[0], piece[1]));
      bytes = bytes.subarray(piece[2]);
      piece = next(bytes, responseHead);
    }
    chunks.push(bytes);
    return pieces;
  };
  const status = () => (parse() && responseHead !== '' ? Number(responseHead.split(' ')[1]) : undefined);
  return { input: socket, pieces: parse, status };
}

function nextHttpPiece(bytes: Buffer, head: string): [number, number, number] | undefined {
  const length = Number(/content-length: (\d+)/i.exec(head)?.[1] ?? 0);
  if (length > 0) return [0, length, length];
  const start = bytes.indexOf('\r\n') + 2;
  const end = start + Number.parseInt(bytes.toString('latin1', 0, start), 16);
  return start < 2 ? undefined : [start, end, end + 2];
}

function nextFrame(bytes: Buffer): [number, number, number] | undefined {
  if (bytes.length < 10) return undefined;
  const short = bytes.readUInt8(1);
  const start = short < 126 ? 2 : short === 126 ? 4 : 10;
  const end = start + (short < 126 ? short : short === 126 ? bytes.readUInt16BE(2) : bytes.readUInt32BE(6));
  return [start, end, end];
}

function http2Peer(dial: Dial, path: string, length?: number): Peer {
  const session = http2.connect('http://127.0.0.1', { createConnection: dial }).on('error', () => {});
  const stream = session.request({ ':method': 'POST', ':path': path, ...(length && { 'content-length': length }) });
  let [status, body] = [undefined as number | undefined, ''];
  stream.on('error', () => {}).on('response', (headers) => (status = headers[':status']));
  stream.on('data', (chunk: Buffer) => (body += chunk));
  const pieces = () => (stream.readableEnded ? [body] : []);
  return {
    write: (part) => stream.write(part),
    end: (part) => stream.end(part),
    status: () => status,
    isRefused: () => stream.rstCode === http2.constants.NGHTTP2_REFUSED_STREAM,
    pieces,
    input: stream,
  };
}

/** Each begins a request whose body will have `length` bytes. */
const protocols = {
  'HTTP/1': (dial, path, length) => {
    const peer = rawPeer(dial, `POST ${path} HTTP/1.1\r\nContent-Length: ${length}`, nextHttpPiece);
    const write = (part: Buffer) => peer.input.write(part);
    return { ...peer, write, end: write };
  },
  'HTTP/1 in chunks': (dial, path) => {
    const peer = rawPeer(dial, `POST ${path} HTTP/1.1\r\nTransfer-Encoding: chunked`, nextHttpPiece);
    const write = (part: Buffer) => peer.input.write(`${part.length.toString(16)}\r\n${part}\r\n`);
    return { ...peer, write, end: (part) => [part, Buffer.alloc(0)].forEach(write) };
  },
  'HTTP/2': http2Peer,
  'HTTP/2 without a length': (dial, path) => http2Peer(dial, path),
  WebSocket: (dial, path, length) => {
    const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13';
    const key = `Sec-WebSocket-Key: ${randomBytes(16).toString('base64')}`;
    const peer = rawPeer(dial, `GET ${path} HTTP/1.1\r\n${upgrade}\r\n${key}`, nextFrame);
    // One text frame, with a mask of zero.
    const frameHead = Buffer.alloc(length < 126 ? 6 : 14);
    frameHead.writeUInt16BE(0x8180 | Math.min(length, 127));
    if (length >= 126) frameHead.writeUInt32BE(length, 6);
    peer.input.write(frameHead);
    const write = (part: Buffer) => peer.input.write(part);
    return { ...peer, write, end: write, isRefused: () => peer.input.destroyed };
  },
} satisfies Record<string, (dial: Dial, path: string, length: number) => Peer>;

function send(protocol: keyof typeof protocols, dial: Dial, path: string, body: Buffer | object): Peer {
  const bytes = Buffer.isBuffer(body) ? body : Buffer.from(JSON.stringify(body));
  const peer = protocols[protocol](dial, path, bytes.length);
  peer.end(bytes);
  return peer;
}

for (const protocol of Object.keys(protocols) as (keyof typeof protocols)[]) {
  test(`${protocol}: a large request waits for its turn, and a small one does not`, async (t) => {
    const { etcd, transit, dial } = await start(t);
    const lanes = [transit.requests(1), transit.requests(mib)];
    const claims = lanes.map(occupy);
    const value = textOf(1_000_000);
    const large = send(protocol, dial, '/v3/kv/put', putOf(value));
    await until(() => lanes.some((lane) => lane.hasWaiting));
    const small = send(protocol, dial, '/v3/kv/put', putOf('small'));
    await until(() => small.pieces().length > 0);
    await sleep(100);
    equal((await etcd.get('k'))?.text(), 'small');
    ok(transit.poolBytes < 300_000, `the member holds ${transit.poolBytes} bytes`);
    for (const claim of claims) claim.release();
    await until(() => large.pieces().length > 0);
    match(large.pieces()[0] ?? '', /"revision":"3"/);
    ok((await etcd.get('k'))?.text() === value);
    await until(() => transit.usedBytes === 0);
  });

  test(`${protocol}: a stalled sender lets another one pass, and is refused once the lane is full`, async (t) => {
    const { etcd, transit, dial } = await start(t);
    const lane = transit.requests(mib);
    const body = putOf(textOf(1_000_000));
    const stalled: Peer = protocols[protocol](dial, '/v3/kv/put', body.length);
    stalled.write(body.subarray(0, 500_000));
    await until(() => lane.usedBytes > 0);
    lane.bytesMax = lane.usedBytes;
    const { revision } = await etcd.put('other', textOf(1_000_000), { timeoutMs: 20_000 });
    equal(revision, 2);
    // Slow senders fill the six places beside the lane, of which the stalled one has the first, and then the lane.
    let progress = 0;
    const holder = { granted() {}, progress: () => progress++, giveWay() {} };
    const claims = Array.from({ length: 7 }, () => lane.reserve({}, lane.bytesMax, holder));
    await until(() => claims.every(({ isGranted }) => isGranted));
    for (const claim of claims) claim.release();
    await until(() => transit.usedBytes < 10_000);
    if (!protocol.startsWith('HTTP/1')) return until(() => stalled.isRefused?.() === true);
    await until(() => stalled.pieces().length > 0);
    const error = { code: 14, message: errors.transitFull.text };
    equal(stalled.status(), 503);
    deepEqual(JSON.parse(stalled.pieces()[0] ?? ''), error);
  });
}

for (const protocol of ['HTTP/1', 'WebSocket'] as const)
  test(`${protocol}: events that are dropped and read again stay in one piece each`, async (t) => {
    const { etcd, transit, dial } = await start(t);
    const claim = occupy(transit.events);
    const watch = send(protocol, dial, '/v3/watch', { create_request: { key: base64('k'), prev_kv: true } });
    await until(() => watch.pieces().length > 0);
    watch.input.pause();
    const values = Array.from({ length: 12 }, () => textOf(1_000_000));
    for (const value of values) await etcd.put('k', value);
    watch.input.resume();
    await until(() => transit.events.hasWaiting);
    claim.release();
    await until(() => watch.pieces().at(-1)?.includes('"mod_revision":"13"') === true);
    const events = watch.pieces().flatMap((piece) => JSON.parse(piece).result.events ?? []);
    equal(events.length, values.length);
    values.forEach((value, at) => {
      ok(events[at].kv.value === base64(value), `value ${at}`);
      ok((events[at].prev_kv?.value ?? '') === base64(values[at - 1] ?? ''), `previous value ${at}`);
    });
    await until(() => transit.events.usedBytes === 0);
  });

for (const isSecure of [false, true])
  test(`a slow reader gets a large range at its own pace${isSecure ? ', over TLS' : ''}`, async (t) => {
    const { etcd, transit, dial } = await start(t, isSecure);
    const values = Array.from({ length: 16 }, () => textOf(1_000_000));
    for (const [at, value] of values.entries()) await etcd.put(`k${at.toString(16)}`, value);
    const socket = dial();
    const request = JSON.stringify({ key: base64('k'), range_end: base64('l') });
    socket.write(`POST /v3/kv/range HTTP/1.0\r\nContent-Length: ${request.length}\r\n\r\n${request}`);
    await once(socket, 'readable');
    await sleep(300);
    const chunks: Buffer[] = [];
    let heldBytesMax = 0;
    for await (const chunk of socket) {
      heldBytesMax = Math.max(heldBytesMax, transit.usedBytes);
      if (chunks.push(chunk) % 4 === 0) await sleep(1);
    }
    ok(heldBytesMax > 0 && heldBytesMax < mib, `the member held ${heldBytesMax} bytes`);
    const { kvs } = JSON.parse(`${Buffer.concat(chunks)}`.split('\r\n\r\n')[1] ?? '');
    ok(kvs.length === values.length && values.every((value, at) => kvs[at].value === base64(value)));
    await until(() => transit.usedBytes === 0);
  });

test('HTTP/1: a write whose client has left while it waited is not applied', { skip: !socketOptions() }, async (t) => {
  const { etcd, transit, dial } = await start(t);
  const lane = transit.requests(mib);
  const claim = occupy(lane);
  const body = putOf(textOf(110_000));
  const socket = dial().resume();
  socket.end(`POST /v3/kv/put HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  await until(() => lane.hasWaiting);
  await etcd.put('k', 'newer');
  claim.release();
  await once(socket, 'close');
  equal((await etcd.get('k'))?.text(), 'newer');
});

test('a fast watcher does not wait behind those that had to give way', async (t) => {
  const { etcd, transit, dial } = await start(t);
  occupy(transit.slowEvents);
  const watch = (key: string) =>
    send('HTTP/2 without a length', dial, '/v3/watch', { create_request: { key: base64(key) } });
  const slow = watch('slow');
  await until(() => slow.status() === 200);
  slow.input.pause();
  await etcd.put('slow', textOf(1_000_000));
  await until(() => transit.events.usedBytes > 0);
  const other = transit.events.reserve({}, 8 * mib, { granted() {}, progress: () => undefined, giveWay() {} });
  await until(() => other.isGranted);
  other.release();
  slow.input.resume();
  await until(() => transit.slowEvents.hasWaiting);
  const fast = etcd.watch('fast');
  await fast.ready;
  await etcd.put('fast', textOf(1_400_000));
  equal((await fast.next()).value?.key, 'fast');
  fast.close();
});

test("a listing of a lease's keys waits for its memory before it is built", async (t) => {
  const { etcd, transit } = await start(t);
  await using lease = await etcd.lease(60);
  await Promise.all(Array.from({ length: 300 }, (_, at) => etcd.put(`${at}`.padEnd(2000), '', { lease })));
  const lane = transit.responses(mib);
  const claim = occupy(lane);
  const status = etcd.leases.status(lease.id, { keys: true });
  await until(() => lane.hasWaiting);
  claim.release();
  equal((await status).keys.length, 300);
});
