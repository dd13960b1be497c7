// Proves: a founder listens for an old cluster wherever one could call it, and a developer's server starts at once.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { listenForCalls, listenMsOf } from './listen-time.js';

const msOf = (advertised: string, listening: string) =>
  listenMsOf({ advertisePeerUrls: [`http://${advertised}`], listenPeerUrls: [`http://${listening}`] }, 1000);

test('the advertised URL shows where the peers are', () => {
  equal(msOf('127.0.0.1:2380', '0.0.0.0:2380'), 350);
  equal(msOf('0.0.0.0:2380', '0.0.0.0:2380'), 350);
  equal(msOf('10.0.0.3:2380', 'localhost:2380'), 2350);
});

test('a founder listens again while handshakes do not finish, but not for ever', async () => {
  const listenedMs = async (failingMs: number) => {
    const port = { unfinishedPeerHandshakes: 3 };
    let nowMs = 0;
    await listenForCalls(2000, port, async (ms) => {
      nowMs += ms;
      if (nowMs < failingMs) port.unfinishedPeerHandshakes++;
    });
    return nowMs;
  };
  equal(await listenedMs(0), 2000);
  equal(await listenedMs(3000), 6000);
  equal(await listenedMs(Number.POSITIVE_INFINITY), 30_000);
});

test('without an advertised URL, the listeners do', () => {
  equal(msOf('localhost:2380', 'localhost:2380'), 0);
  equal(msOf('localhost:2380', '127.0.0.1:0'), 0);
  equal(msOf('localhost:2380', '127.0.0.3:2380'), 350);
  for (const host of ['10.0.0.3', '0.0.0.0', '[::]']) equal(msOf('localhost:2380', `${host}:2380`), 2350);
});
