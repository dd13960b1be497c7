// Proves: a stream ends when its peer is garbled, silent or stuck, and lasts while it is only slow.
import { equal } from 'node:assert/strict';
import { request as httpRequest } from 'node:http';
import { afterEach, test } from 'node:test';
import { idToHex } from '../../base/ids.js';
import { a, append, b, badPeer, closeAll, opened, Place, peerHeaders, until } from '../fixtures/peers.js';
import { linkHeartbeatMs } from './peer-deps.js';

afterEach(closeAll);

const streamOpened = 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n';

test('garbage ends a stream, and another URL is tried', async () => {
  const garbage = ['SSH-2.0-OpenSSH\r\n\r\n', `${streamOpened}nonsense\r\n`, `${streamOpened}9\r\n\x09garbage!\r\n`];
  for (const payload of garbage) {
    const [left, right] = [new Place(a), new Place(b)];
    const [one, other] = [await left.start(), await right.start()];
    let dialled = 0;
    const bad = await badPeer((socket) => {
      dialled++;
      socket.once('data', () => socket.write(payload, 'latin1'));
    });
    one.add(b, [bad.url]);
    await until(() => dialled >= 4, 'dials');
    equal(left.received.length, 0);
    one.update(b, [bad.url, right.url]);
    other.add(a, [left.url]);
    if (!payload.startsWith(streamOpened))
      await until(() => left.transport?.activeSinceMs(b) !== undefined, 'other URL');
    left.stop();
    right.stop();
    bad.close();
  }
});

test('a stream from a silent peer ends after the read timeout', async () => {
  const left = new Place(a);
  left.timeouts = { readMs: 30, writeMs: 5000 };
  const one = await left.start();
  const silent = await badPeer((socket) => socket.once('data', () => socket.write(streamOpened)));
  one.add(b, [silent.url]);
  const lost = () => left.log.lines.find(({ msg }) => msg === 'lost TCP streaming connection with remote peer');
  await until(() => lost() !== undefined, 'the end of the stream');
  equal(lost()?.fields.error, 'i/o timeout');
});

test('a process that has stood still reads what came meanwhile before it gives up a stream', async () => {
  const left = new Place(a);
  left.timeouts = { readMs: 50, writeMs: 5000 };
  const one = await left.start();
  const peer = await badPeer((socket) =>
    socket.once('data', () => {
      socket.write(streamOpened);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 80);
    }),
  );
  one.add(b, [peer.url]);
  await until(() => left.log.has('established TCP streaming connection with remote peer'), 'a stream');
});

test('both streams to a peer end once one of them has taken no bytes for the write timeout', async (context) => {
  context.mock.timers.enable({ apis: ['setInterval'] });
  const left = new Place(a);
  left.timeouts = { readMs: 5000, writeMs: 30 };
  const one = await left.start();
  one.add(b, ['http://127.0.0.1:1']);
  for (const kind of ['msgapp', 'message']) {
    const sent = httpRequest(`${left.url}/raft/stream/${kind}/${idToHex(b)}`, { headers: peerHeaders });
    sent.on('response', (response) => response.pause()).on('error', () => {});
    sent.end();
    opened.push(() => sent.destroy());
  }
  const streams = (state: string) => left.log.lines.filter(({ msg }) => msg.startsWith(`${state} TCP`)).length;
  await until(() => streams('established') === 2, 'the streams');
  for (let i = 0; i < 20; i++) one.send(b, append(a, b, i, new Uint8Array(1_000_000)));
  await until(() => {
    context.mock.timers.tick(linkHeartbeatMs);
    return streams('lost') > 0;
  }, 'the end of a stream');
  equal(streams('lost'), 2);
});

test('a stream lasts while one long write makes progress', async (context) => {
  context.mock.timers.enable({ apis: ['setInterval'] });
  const left = new Place(a);
  left.timeouts = { readMs: 5000, writeMs: 5000 };
  const one = await left.start();
  one.add(b, ['http://127.0.0.1:1']);
  const sent = httpRequest(`${left.url}/raft/stream/msgapp/${idToHex(b)}`, { headers: peerHeaders }).end();
  opened.push(() => sent.destroy());
  const response = await new Promise<AsyncIterable<Buffer>>((resolve) => sent.on('response', resolve));
  let [nowMs, readBytes, steps] = [performance.now(), 0, 0];
  context.mock.method(performance, 'now', () => nowMs);
  one.send(b, append(a, b, 0, new Uint8Array(100_000_000)));
  for await (const { length } of response) {
    readBytes += length;
    // The timeout takes two steps, which are more than the 36 MiB that Linux buffers at most by default.
    if (readBytes < (steps + 1) * 20_000_000) continue;
    nowMs += 3000;
    context.mock.timers.tick(linkHeartbeatMs);
    equal(left.log.has('lost TCP streaming connection with remote peer'), false);
    if (++steps === 4) break;
  }
});
