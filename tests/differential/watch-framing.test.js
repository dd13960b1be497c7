// Proves: a watch arrives in the same responses, HTTP chunks and WebSocket frames as from Go etcd, also through our gRPC
// proxy. Clients parse each of these alone, and resume from the revision in its header.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { test } from 'node:test';
import { WatchRequest, WatchResponse } from '../../dist/gen/api.js';
import { decode, encode } from '../../dist/wire/proto/table-codec.js';
import { startMember } from '../harness/member.js';
import { defer } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';
import { startProxy } from './grpc-proxy/proxies.js';

const base64 = (text) => Buffer.from(text).toString('base64');
const shapeOf = ({ header, created, canceled, events = [] }) => ({
  header: Number(header.revision),
  revisions: events.map(({ kv }) => Number(kv.modRevision ?? kv.mod_revision)),
  kind: canceled ? 'canceled' : created ? 'created' : 'events',
});

function shapeOfJson(bytes) {
  try {
    return shapeOf(JSON.parse(bytes).result);
  } catch {
    return { kind: 'a piece of JSON', revisions: [] };
  }
}

/**
 * Cuts a stream into units. `next` gets the first bytes that are left, and returns where the content of a unit starts
 * and ends, and where the next unit starts.
 */
function cut(stream, next, shape) {
  const shapes = [];
  let [chunks, length] = [[], 0];
  stream.on('error', () => {});
  stream.on('data', (chunk) => {
    chunks.push(chunk);
    length += chunk.length;
    while (length > 0) {
      const [start, end, after = end] = next(Buffer.concat(chunks, Math.min(length, 1024))) ?? [];
      if (!(after <= length)) return;
      const bytes = Buffer.concat(chunks);
      if (end > start) shapes.push(shape(bytes.subarray(start, end)));
      [chunks, length] = [[bytes.subarray(after)], length - after];
    }
  });
  return shapes;
}

function overHttp1(t, port, request, next) {
  const socket = connect(port, '127.0.0.1');
  defer(t, () => socket.destroy());
  socket.write(request);
  const afterHead = (bytes) => {
    if (!bytes.subarray(0, 4).equals(Buffer.from('HTTP'))) return next(bytes);
    return bytes.includes('\r\n\r\n') ? [0, 0, bytes.indexOf('\r\n\r\n') + 4] : undefined;
  };
  return { socket, shapes: cut(socket, afterHead, shapeOfJson) };
}

const jsonOf = ({ prefix, from, prevKv }) =>
  JSON.stringify({
    create_request: {
      key: base64(`${prefix}/`),
      range_end: base64(`${prefix}0`),
      start_revision: from,
      prev_kv: prevKv,
    },
  });

/** Each opens a watch, and returns the growing list of what has arrived. */
const transports = {
  gRPC(t, port, { prefix, from, prevKv }) {
    const session = connectHttp2(`http://127.0.0.1:${port}`).on('error', () => {});
    defer(t, () => session.destroy());
    const head = { ':method': 'POST', ':path': '/etcdserverpb.Watch/Watch', 'content-type': 'application/grpc' };
    const stream = session.request({ ...head, te: 'trailers' });
    const range = { key: Buffer.from(`${prefix}/`), rangeEnd: Buffer.from(`${prefix}0`) };
    const request = encode(WatchRequest, { createRequest: { ...range, startRevision: from, prevKv } });
    stream.write(Buffer.from([0, 0, 0, 0, request.length, ...request]));
    const next = (bytes) => (bytes.length < 5 ? undefined : [5, 5 + bytes.readUInt32BE(1)]);
    return cut(stream, next, (bytes) => shapeOf(decode(WatchResponse, bytes)));
  },
  chunks(t, port, watch) {
    const body = jsonOf(watch);
    const request = `POST /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
    const next = (bytes) => {
      const start = bytes.indexOf('\r\n') + 2;
      const length = Number.parseInt(bytes.toString('latin1', 0, start), 16);
      // etcd writes the end of a long line as a chunk of its own.
      return start < 2 ? undefined : [start, length === 1 ? start : start + length, start + length + 2];
    };
    return overHttp1(t, port, request, next).shapes;
  },
  frames(t, port, watch) {
    const upgrade = 'Upgrade: websocket\r\nConnection: upgrade\r\nSec-WebSocket-Version: 13';
    const request = `GET /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\n${upgrade}\r\nSec-WebSocket-Key: ${base64('x'.repeat(16))}\r\n\r\n`;
    const next = (bytes) => {
      const start = bytes[1] < 126 ? 2 : bytes[1] === 126 ? 4 : 10;
      if (bytes.length < start) return undefined;
      return [start, start + (start === 2 ? bytes[1] : start === 4 ? bytes.readUInt16BE(2) : bytes.readUIntBE(4, 6))];
    };
    const { socket, shapes } = overHttp1(t, port, request, next);
    const body = Buffer.from(jsonOf(watch));
    socket.once('data', () => socket.write(Buffer.from([0x81, 0x80 | body.length, 0, 0, 0, 0, ...body])));
    return shapes;
  },
};

/** Writes through the JSON gateway, and returns the revision. */
async function write({ url }, path, body) {
  const response = await fetch(`${url}/v3/kv/${path}`, { method: 'POST', body: JSON.stringify(body) });
  ok(response.ok);
  return Number((await response.json()).header.revision);
}
const put = (member, key, value = 'x') => write(member, 'put', { key: base64(key), value: base64(value) });
const putMany = (member, prefix, count) =>
  write(member, 'txn', {
    success: Array.from({ length: count }, (_, i) => ({ request_put: { key: base64(`${prefix}/${i}`) } })),
  });

async function repeat(count, act) {
  const revisions = [];
  for (let i = 0; i < count; i++) revisions.push(await act(i));
  return revisions;
}

/** `missed` writes before the watch resumes, and `live` after it has begun. Both return the revision of each event. */
const scenarios = {
  'a few missed events among many others': {
    missed: (member) =>
      repeat(3, async (i) => {
        const revision = await put(member, `sparse/${i}`);
        // A slice of history has 2,000 changes, so the first ones end between revisions.
        await putMany(member, 'other', i < 2 ? 1999 : 5000);
        return revision;
      }),
    prefix: 'sparse',
  },
  'more than a thousand missed revisions': {
    missed: (member) => repeat(2100, () => put(member, 'dense/a')),
    prefix: 'dense',
  },
  'missed events of ten megabytes': {
    missed: (member) => repeat(10, (i) => put(member, `large/${i}`, 'x'.repeat(1_000_000))),
    prefix: 'large',
  },
  'a deletion with ten megabytes of previous values': {
    live: async (member) =>
      Array(10).fill(await write(member, 'deleterange', { key: base64('large/'), range_end: base64('large0') })),
    prefix: 'large',
    prevKv: true,
  },
  'a large deletion that is compacted at once': {
    async live(member) {
      const deleted = await write(member, 'deleterange', { key: base64('other/'), range_end: base64('other0') });
      await write(member, 'compaction', { revision: await put(member, 'later'), physical: true });
      return Array(5000).fill(deleted);
    },
    prefix: 'other',
  },
};

/** Returns what each transport has delivered at each port. */
async function play(t, member, ports, { missed, live, prefix, prevKv }) {
  let revisions = await missed?.(member);
  const watch = { prefix, prevKv, from: revisions?.[0] };
  const seen = [];
  const until = (shapes, holds) => waitFor(`${prefix} to arrive`, () => shapes.some(holds));
  const isLast = (shape) => !['created', 'events'].includes(shape.kind) || shape.revisions.includes(revisions.at(-1));
  for (const port of ports) {
    for (const [transport, open] of Object.entries(transports)) {
      const shapes = open(t, port, watch);
      // One after the other, so that later watchers of the proxy are served from its memory.
      await until(shapes, live ? ({ kind }) => kind === 'created' : isLast);
      seen.push({ transport, shapes });
    }
  }
  revisions ??= await live(member);
  for (const { shapes } of seen) await until(shapes, isLast);
  return { revisions, seen: seen.map(({ transport, shapes }) => ({ transport, shapes: shapes.slice(1) })) };
}

const outlineOf = (shapes) => shapes.map(({ kind, revisions }) => `${kind} ${revisions.length}`);

test('watches are framed as by etcd', async (t) => {
  const flags = ['--max-txn-ops=5000'];
  const [etcd, ours] = [await startMember(t, { program: 'etcd', flags }), await startMember(t, { flags })];
  const proxy = await startProxy(t, 'quorate', { endpoint: ours.endpoint });
  for (const [name, scenario] of Object.entries(scenarios)) {
    await t.test(name, async (t) => {
      const theirs = await play(t, etcd, [etcd.port], scenario);
      const { revisions, seen } = await play(t, ours, [ours.port, proxy.port], scenario);
      deepEqual(revisions, theirs.revisions);
      for (const [at, { transport, shapes }] of seen.entries()) {
        const wanted = theirs.seen[at % theirs.seen.length].shapes;
        const where = `${transport} at the ${at < theirs.seen.length ? 'member' : 'proxy'}`;
        deepEqual(outlineOf(shapes), outlineOf(wanted), where);
        // When a live response is built depends on timing, and so does its header.
        if (scenario.missed) equal(shapes.at(-1).header, wanted.at(-1).header, where);
        for (const { header, revisions: sent } of shapes) {
          const skipped = revisions.filter((revision) => revision > sent.at(-1) && revision <= header);
          deepEqual([header >= sent.at(-1), skipped], [true, []], `${where}: resuming from ${header}`);
        }
      }
    });
  }
});
