/**
 * Thousands of clients watch one key through the proxy, while members are killed and many of the clients connect again.
 * Each gets each event once and in order, and the cluster sees one watch.
 */
import { deepEqual } from 'node:assert/strict';
import { Dialer } from '../../../dist/client/connection.js';
import { connect } from '../../../dist/client/index.js';
import { WatchRequest, WatchResponse } from '../../../dist/gen/api.js';
import { CallHead } from '../../../dist/wire/grpc/client.js';
import { decode, encode } from '../../../dist/wire/proto/table-codec.js';
import { startCluster } from '../../harness/cluster.js';
import { defer } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { memoryMiB, startProxy } from './proxies.js';

const clientsUsual = 500;
const key = 'crowd';
const watch = new CallHead('/etcdserverpb.Watch/Watch', 'proxy');
const dialsAtOnce = 500;
const putsEach = 8;

/** What all clients have been sent. The first one that gets an event says what the others must get in its place. */
class Story {
  revisions = [];
  changed = () => {};
}

class Watcher {
  #seen = 0;
  #story;
  #connection;
  #call;
  fault;

  constructor(story) {
    this.#story = story;
  }

  get seen() {
    return this.#seen;
  }

  async begin(dialer, port, first) {
    // A proxy on a busy machine may close connections that take long to begin.
    do this.#connection = await dialer.dial({ port, dialTimeoutMs: 60_000 }).catch(() => undefined);
    while (this.#connection === undefined);
    const startRevision = this.#seen === 0 ? first : this.#story.revisions[this.#seen - 1] + 1;
    const call = this.#connection.open(watch, {
      message: (_, bytes, start, end) => this.#connection === call.connection && this.#receive(bytes.slice(start, end)),
      ended: (_, code, text) => {
        if (this.#connection === call.connection) this.fault ??= `the stream has ended: ${code} ${text}`;
      },
    });
    this.#call = call;
    call.send(encode(WatchRequest, { createRequest: { key: new TextEncoder().encode(key), startRevision } }));
  }

  #receive(bytes) {
    const { events, canceled, cancelReason } = decode(WatchResponse, bytes);
    if (canceled) this.fault ??= `canceled: ${cancelReason}`;
    const { revisions } = this.#story;
    for (const { kv } of events) {
      const wanted = revisions[this.#seen] ?? kv.modRevision;
      if (kv.modRevision !== wanted) this.fault ??= `got ${kv.modRevision} instead of ${wanted}`;
      revisions[this.#seen++] ??= kv.modRevision;
    }
    this.#story.changed();
  }

  leave() {
    const connection = this.#connection;
    this.#connection = undefined;
    this.#call.cancel();
    connection.drain();
  }
}

export async function crowd(t, { clients = clientsUsual }) {
  const cluster = await startCluster(t);
  const endpoint = cluster.members.map((member) => member.endpoint).join();
  const proxy = await startProxy(t, 'quorate', { endpoint });
  const direct = connect(endpoint);
  defer(t, () => direct.close());
  /** Whether a put whose member is killed has succeeded is not known. The watchers will tell. */
  const put = async (value) => {
    let failure;
    const attempt = () =>
      direct.put(key, value).catch((cause) => {
        failure = cause;
      });
    return (await waitFor(() => `a put, after ${failure}`, attempt)).revision;
  };
  // Thousands of connections that nobody waits for need no clock.
  const dialer = new Dialer(undefined, false);
  defer(t, () => dialer.close());
  const first = await put('first');
  const story = new Story();
  const watchers = Array.from({ length: clients }, () => new Watcher(story));

  const beginAll = async (some) => {
    for (let i = 0; i < some.length; i += dialsAtOnce)
      await Promise.all(some.slice(i, i + dialsAtOnce).map((watcher) => watcher.begin(dialer, proxy.port, first)));
  };
  const haveSeen = (revision) =>
    waitFor(`all clients to see revision ${revision}`, () => {
      const fault = watchers.find((watcher) => watcher.fault !== undefined)?.fault;
      if (fault !== undefined) throw new Error(fault);
      return story.revisions.at(-1) >= revision && watchers.every(({ seen }) => seen >= story.revisions.length);
    });
  const putSome = async () => {
    let last = 0;
    for (let i = 0; i < putsEach; i++) last = await put(`${i}`);
    return last;
  };

  const began = Date.now();
  await beginAll(watchers);
  console.log(`  ${clients} clients are connected after ${((Date.now() - began) / 1000).toFixed(1)} s`);
  await haveSeen(await putSome());
  for (const [round, member] of cluster.members.entries()) {
    await member.stop('SIGKILL');
    await haveSeen(await putSome());
    await member.start().ready();
    const leaving = watchers.filter((_, i) => i % 4 === round);
    for (const watcher of leaving) watcher.leave();
    const last = await putSome();
    await beginAll(leaving);
    await haveSeen(last);
  }
  const last = await put('last');
  await haveSeen(last);
  const history = [];
  for await (const { revision } of direct.watch(key, { revision: first })) {
    history.push(revision);
    if (revision === last) break;
  }
  deepEqual(story.revisions, history);
  await haveOneWatch(cluster);
  console.log(`  ${clients} clients got ${history.length} events each; the proxy takes ${memoryMiB(proxy)} MiB`);
}

/**
 * Waits until the members see a single watch. The one that has read the history may still be there, and the proxy may just
 * be moving its own to another member.
 */
async function haveOneWatch({ members }) {
  let counts = [];
  const what = () => `one watch; the members see ${counts.join(' + ')}`;
  await waitFor(what, async () => {
    counts = await Promise.all(members.map((member) => member.metric('etcd_debugging_mvcc_watcher_total')));
    return counts.reduce((a, b) => a + b, 0) === 1;
  });
}
