/**
 * `node tests/differential/peers/run.js [--seed 1] [NAME...]`: tests our transport against etcd's own rafthttp. Messages of all types and sizes,
 * in streams and in posts, and snapshots must arrive unchanged in both directions. Both sides must give the same
 * responses to strangers.
 */
import { deepStrictEqual, equal, ok } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { request as httpRequest } from 'node:http';
import { parseArgs } from 'node:util';
import { Random } from '../../../dist/base/random.js';
import { messageType } from '../../../dist/wire/raftpb/types.js';
import { withPlainSpaces } from '../../harness/go-text.js';
import { testScenarios } from '../../harness/scenarios.js';
import { defer } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { attacks, Victim } from './garbage.js';
import { GoPeer } from './go-peer.js';
import { brief, fromHex, hex, message, snapshotMessage, traffic } from './messages.js';
import { Place } from './place.js';
import { strangers } from './strangers.js';

const { values: options, positionals } = parseArgs({ allowPositionals: true, options: { seed: { type: 'string' } } });
const random = new Random(Number(options.seed ?? Date.now() % 1_000_000));
console.log(`seed ${random.seed}`);
const [ours, theirs, cluster] = [0xa1a1a1a1a1a1a1a1n, 0xb2n, 0xcdf818194e3a8c32n];
const established = 'established TCP streaming connection with remote peer';
const streamsOf = (place) => place.lines.filter(({ msg }) => msg === established).length;
/** Fields of the log lines about the four streams between two members. Both members log the same ones. */
const ends = ['stream-writer-type', 'stream-reader-type'].flatMap((end) =>
  ['stream MsgApp v2', 'stream Message'].map((carrier) => [end, carrier]),
);

async function both(t, otherCluster = cluster) {
  const go = new GoPeer(t, theirs, otherCluster);
  const place = await new Place().start(ours, cluster);
  defer(t, () => place.stop());
  return { go, place, url: await go.url() };
}

async function connected(t) {
  const { go, place, url } = await both(t);
  go.tell('peer', ours.toString(16), place.url);
  place.transport.add(theirs, [url]);
  await haveStreams({ go, place });
  return { go, place, url };
}

/** Before both sides know all streams, some messages take other ways and come out of order. */
function haveStreams({ go, place }) {
  const isThere = ([end, carrier]) =>
    place.lines.some((line) => line.msg === established && line[end] === carrier) &&
    go.log.includes(`${established}\t{"${end}": "${carrier}"`);
  return waitFor('four streams', () => ends.every(isThere));
}

function end({ go, place }) {
  go.stop();
  place.stop();
}

/** Go only keeps the order within each of its channels: appends, proposals, and everything else. */
function sameStreams(came, sent, what) {
  for (const type of [messageType.app, messageType.prop, 'else']) {
    const ofType = (each) =>
      (each.type === messageType.app || each.type === messageType.prop ? each.type : 'else') === type;
    // We sort appends with gaps, like these, when they arrive.
    const inOrder = (list) => (type === messageType.app ? list.map(brief).sort() : list.map(brief));
    deepStrictEqual(inOrder(came.filter(ofType)), inOrder(sent.filter(ofType)), `messages ${what}`);
  }
}

/** Streams end after 5 s without a heartbeat, and there is one every 1.7 s. Longer pauses of a process may end them. */
const pauseMsMax = 3000;

/** Watches for the given time how long Go or this process did not respond. */
async function longestPauseMs(go, ms) {
  let longest = 0;
  for (const endMs = Date.now() + ms; Date.now() < endMs;) {
    const beganMs = Date.now();
    const pongs = () => go.told.filter((line) => line === 'pong').length;
    const before = pongs();
    go.tell('ping');
    await waitFor('a sign of life', () => pongs() > before);
    longest = Math.max(longest, Date.now() - beganMs);
  }
  return longest;
}

const scenarios = {
  async 'messages by streams'(t) {
    const { go, place } = await connected(t);
    const [there, back] = [traffic(random, ours, theirs, 1500), traffic(random, theirs, ours, 1500)];
    for (const [i, each] of there.entries()) {
      place.transport.send(theirs, each);
      go.tell('send', hex(back[i]));
      if (random.oneIn(8)) await new Promise((resolve) => setImmediate(resolve));
    }
    await waitFor('all messages', () => go.received.length === there.length && place.received.length === back.length);
    sameStreams(go.received.map(fromHex), there, 'to Go');
    sameStreams(place.received, back, 'from Go');
  },

  async 'messages by posts'(t) {
    const { go, place, url } = await both(t);
    const [there, back] = [traffic(random, ours, theirs, 60), traffic(random, theirs, ours, 60)];
    // Neither side opens a stream to the other: first Go does not know us, then we do not know Go.
    place.transport.add(theirs, [url]);
    for (const each of there) place.transport.send(theirs, each);
    await waitFor('posts to Go', () => go.received.length === there.length);
    place.transport.remove(theirs);
    go.tell('peer', ours.toString(16), place.url);
    for (const each of back) go.tell('send', hex(each));
    await waitFor('posts from Go', () => place.received.length === back.length);
    // Up to four posts are in flight at once, so they arrive in any order.
    deepStrictEqual(go.received.map(fromHex).map(brief).sort(), there.map(brief).sort());
    deepStrictEqual(place.received.map(brief).sort(), back.map(brief).sort());
  },

  async 'snapshots both ways'(t) {
    const { go, place } = await connected(t);
    for (const [i, size] of [0, 1, 70_000, 5_000_000, 80_000_000].entries()) {
      const index = 100 + i;
      const bytes = madeBytes(size);
      const hash = createHash('sha256').update(bytes).digest('hex');
      const arrived = await sendDump(place, snapshotMessage(ours, theirs, index), bytes);
      ok(arrived, `a snapshot of ${size} bytes arrived at Go`);
      await waitFor('the database at Go', () => go.told.includes(`database ${index} ${hash}`));
      go.tell('snapshot', hex(snapshotMessage(theirs, ours, index)), size, -1);
      await waitFor(
        'report',
        () => go.told.filter((line) => line === `snapshot ${ours.toString(16)} finished`).length > i,
      );
      const database = place.databases.at(-1);
      deepStrictEqual([database.state, database.bytes, database.hash.digest('hex')], ['kept', size, hash]);
      equal(place.received.at(-1).snapshot.metadata.index, index);
    }
  },

  async 'snapshots cut short'(t) {
    const { go, place } = await connected(t);
    go.tell('snapshot', hex(snapshotMessage(theirs, ours, 7)), 5_000_000, 3_000_000);
    await waitFor('report', () => go.told.includes(`snapshot ${ours.toString(16)} failed`));
    await waitFor('abort', () => place.databases.at(-1)?.state === 'aborted');
    await waitFor('our line about it', () => place.has('failed to save incoming database snapshot'));
    const sending = sendDump(place, snapshotMessage(ours, theirs, 8), madeBytes(5_000_000), 3_000_000, () =>
      place.stop(),
    );
    equal(await sending, false);
    await waitFor('refusal', () => go.log.includes('failed to save incoming database snapshot'));
    deepStrictEqual([place.received.length, go.received.length], [0, 0]);
    deepStrictEqual(readdirSync(go.dir), []);
  },

  async 'another cluster'(t) {
    const { go, place, url } = await both(t, cluster + 1n);
    go.tell('peer', ours.toString(16), place.url);
    place.transport.add(theirs, [url]);
    go.tell('send', hex(message(messageType.heartbeat, theirs, ours)));
    place.transport.send(theirs, message(messageType.heartbeat, ours, theirs));
    const said = 'request sent was ignored by remote peer due to cluster ID mismatch';
    await waitFor('refusal of streams', () => place.has(said) && go.log.includes(said));
    const post = 'request sent was ignored due to cluster ID mismatch';
    await waitFor('refusal of posts', () => place.has(post) && go.log.includes(post));
    deepStrictEqual([place.received.length, go.received.length], [0, 0]);
    equal(place.transport.activeSinceMs(theirs), undefined);
  },

  async 'removed members'(t) {
    const first = await both(t);
    first.go.tell('removed', ours.toString(16));
    first.place.transport.add(theirs, [first.url]);
    await waitFor('Go tells us that we were removed', () => first.place.removedByPeer > 0);
    end(first);
    const second = await both(t);
    second.place.removed.add(theirs);
    second.go.tell('peer', ours.toString(16), second.place.url);
    const told = 'error the member has been permanently removed from the cluster';
    await waitFor('we tell Go that it was removed', () => second.go.told.includes(told));
  },

  async 'a peer that returns at another address'(t) {
    const { go, place } = await connected(t);
    go.stop();
    await waitFor('loss', () => place.unreachable.length > 0 && place.transport.activeSinceMs(theirs) === undefined);
    place.lines = [];
    const again = new GoPeer(t, theirs, cluster);
    place.transport.update(theirs, ['http://127.0.0.1:1', await again.url()]);
    again.tell('peer', ours.toString(16), place.url);
    await haveStreams({ go: again, place });
    const sent = traffic(random, ours, theirs, 100);
    for (const each of sent) place.transport.send(theirs, each);
    await waitFor('messages', () => again.received.length === sent.length);
    sameStreams(again.received.map(fromHex), sent, 'to the new Go peer');
  },

  async 'heartbeats keep a silent link alive'(t) {
    for (;;) {
      const link = await connected(t);
      const { go, place } = link;
      const hasPaused = (await longestPauseMs(go, 7000)) > pauseMsMax;
      if (!hasPaused) {
        equal(streamsOf(place), 4);
        ok(!go.log.includes('lost TCP streaming connection'), 'Go lost no stream');
        ok(!go.log.includes('unhealthy'), 'Go finds us healthy');
        ok(!place.has('prober detected unhealthy status'), 'we find Go healthy');
        await waitFor('two probes', () => place.counters.of('b2').roundTripSeconds.count >= 2);
      }
      end(link);
      if (!hasPaused) return;
    }
  },

  async strangers(t) {
    const go = new GoPeer(t, ours, cluster);
    const place = await new Place().start(ours, cluster);
    defer(t, () => place.stop());
    const goUrl = await go.url();
    place.removed.add(0xc3n);
    go.tell('removed', 'c3');
    go.tell('peer', theirs.toString(16), 'http://127.0.0.1:1');
    place.transport.add(theirs, ['http://127.0.0.1:1']);
    await waitFor('peer', () => go.log.includes('added remote peer'));
    for (const { method, path, headers, body } of strangers({ ours, theirs, cluster, removed: 0xc3n })) {
      const [a, b] = [
        await call(goUrl + path, method, headers, body),
        await call(place.url + path, method, headers, body),
      ];
      deepStrictEqual(b, a, `${method} ${path} ${JSON.stringify(headers)}`);
    }
  },

  async 'input that no member sends'(t) {
    const victim = await Victim.start(t);
    for (const { name, run, status, said } of attacks(victim, random.seed)) {
      const before = victim.log.length;
      const answer = await run().catch((cause) => cause);
      await new Promise((resolve) => setTimeout(resolve, 5));
      ok(victim.process.isRunning, `alive after ${name}: ${victim.log.slice(before).slice(-3000)}`);
      if (status !== undefined) equal(answer.status, status, `${name}: ${answer}`);
      if (said !== undefined)
        await waitFor(`${name}: "${said}" in the log`, () => victim.log.slice(before).includes(said));
    }
    const version = await fetch(`${victim.url}/version`);
    equal(version.status, 200);
    // The victim logs this error because, as far as it knows, this case may be its own fault.
    const lines = victim.log.split('\n').filter((line) => !line.includes('was it damaged, cut off or lost?'));
    const grave = lines.filter((line) => /"level":"(error|panic|fatal)"/.test(line));
    deepStrictEqual(grave, [], 'no error that it blames on itself');
  },
};

function madeBytes(size) {
  const bytes = Buffer.alloc(size);
  for (let at = 0; at < size; at++) bytes[at] = at * 7 + Math.floor(at / 512);
  return bytes;
}

/** Calls `atCut` once `cutAt` bytes have been generated. */
function sendDump(place, message, bytes, cutAt = -1, atCut = () => {}) {
  let at = 0;
  const dump = {
    sizeBytes: bytes.length,
    plan: () => true,
    next(most) {
      if (cutAt >= 0 && at >= cutAt) atCut();
      if (at === bytes.length) return undefined;
      const piece = bytes.subarray(at, at + most);
      at += piece.length;
      return piece;
    },
    onAborted() {},
    close() {},
  };
  return new Promise((resolve) => place.transport.sendSnapshot(theirs, message, dump, resolve));
}

function call(url, method, headers, body) {
  return new Promise((resolve) => {
    const request = httpRequest(url, { method, headers, agent: false }, (response) => {
      const pieces = [];
      response.on('data', (piece) => pieces.push(piece));
      response.on('error', () => resolve('cut'));
      response.on('end', () => {
        const named = ['x-etcd-cluster-id', 'x-server-version', 'content-type', 'allow', 'x-content-type-options'];
        const told = Object.fromEntries(named.map((name) => [name, response.headers[name]]));
        const body = withPlainSpaces(Buffer.concat(pieces).toString());
        resolve({ status: response.statusCode, body, ...told });
      });
    });
    request.on('error', () => resolve('cut'));
    request.end(body);
  });
}

testScenarios(scenarios, positionals);
