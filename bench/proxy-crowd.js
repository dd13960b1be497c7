// @ts-check
/**
 * `node bench/proxy-crowd.js [--logins N] [--large] [PROGRAM...]`: 1,000 watchers of 100 ranges on 500 connections use a gRPC
 * proxy that has 256 MiB, with TLS and users. A tenth of them are slow or stalled, and begin with old events. The proxy
 * restarts, and its member is killed. It prints the proxy's peak memory, its upstream watches, and what was lost.
 *
 * With `--large`, 30 clients resume before 30 MB of events instead, and 20 of them stall. A program is `quorate` (the
 * default), `etcd`, or `quorate-COMMIT`. It needs root, for a control group.
 */
import { readFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import { createSecureContext } from 'node:tls';
import { parseArgs } from 'node:util';
import { plainBytes, utf8 } from '../dist/base/bytes.js';
import { Channel } from '../dist/client/channel/channel.js';
import { connect } from '../dist/client/index.js';
import { authService, WatchRequest, WatchResponse, watchService } from '../dist/gen/api.js';
import { decode, encode } from '../dist/wire/proto/table-codec.js';
import { Certificates } from '../tests/harness/certificates.js';
import { startCluster } from '../tests/harness/cluster.js';
import { ControlGroup } from '../tests/harness/control-group.js';
import { freePort } from '../tests/harness/member.js';
import { startProcess } from '../tests/harness/processes.js';
import { commandOf } from '../tests/harness/programs.js';
import { tempDir } from '../tests/harness/scope.js';

/** @import { ClientHttp2Session, ClientHttp2Stream } from 'node:http2' */
/** @import { Member } from '../tests/harness/member.js' */

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { logins: { type: 'string', default: '10' }, large: { type: 'boolean', default: false } },
});
const load = values.large
  ? { connections: 15, ranges: 1, oldEvents: 30, oldBytes: 1_000_000, putsEachRound: 1 }
  : { connections: 500, ranges: 100, oldEvents: 5000, oldBytes: 10_000, putsEachRound: 10 };
const [phaseRounds, catchUpMs, valueBytes] = [100, 60_000, 10_000];
const root = { user: 'root', password: 'secret' };

/** It resumes after any failure, as etcd's clients do. */
class Watcher {
  /** @type {number[]} */
  revisions = [];
  /** @type {ClientHttp2Stream | undefined} */
  stream;
  streams = 0;

  /**
   * @param {number} range
   * @param {'prompt' | 'slow' | 'stalled'} pace
   * @param {number} first
   */
  constructor(range, pace, first) {
    this.range = range;
    this.pace = pace;
    this.first = first;
  }

  /**
   * @param {() => ClientHttp2Session} session
   * @param {string} token
   * @param {AbortSignal} signal
   */
  async run(session, token, signal) {
    const headers = { ':method': 'POST', ':path': watchService.watch.path, 'content-type': 'application/grpc', token };
    const range = { key: utf8(`app/${this.range}/`), rangeEnd: utf8(`app/${this.range}0`) };
    for (; !signal.aborted; await sleep(500 + 500 * Math.random())) {
      const stream = session().request({ ...headers, te: 'trailers' });
      this.stream = stream.on('error', () => {});
      const startRevision = (this.revisions.at(-1) ?? this.first - 1) + 1;
      const request = encode(WatchRequest, { createRequest: { ...range, startRevision } });
      stream.write(Buffer.from([0, 0, 0, 0, request.length, ...request]));
      this.#read(stream.on('response', () => this.streams++));
      await new Promise((resolve) => stream.on('close', resolve).on('end', resolve).session?.on('close', resolve));
      stream.removeAllListeners('data').destroy();
    }
  }

  /** @param {ClientHttp2Stream} stream */
  #read(stream) {
    /** @type {Buffer[]} */
    let chunks = [];
    let size = 0;
    stream.on('data', (/** @type {Buffer} */ chunk) => {
      chunks.push(chunk);
      for (size += chunk.length; size >= 5;) {
        const length = 5 + Buffer.concat(chunks.slice(0, 5), 5).readUInt32BE(1);
        if (size < length) break;
        const bytes = Buffer.concat(chunks);
        const { events, canceled } = decode(WatchResponse, plainBytes(bytes), 5, length);
        for (const { kv } of events) this.revisions.push(kv?.modRevision ?? 0);
        if (canceled) stream.destroy();
        [chunks, size] = [[bytes.subarray(length)], size - length];
      }
      if (this.pace !== 'prompt') stream.pause();
      // About 50 KB a second.
      if (this.pace === 'slow') setTimeout(() => stream.resume(), chunk.length / 50);
    });
  }
}

/** @param {Member} member */
const watchesAt = async (member) => (await member.metric('etcd_debugging_mvcc_watcher_total', 2000)) ?? 0;

/**
 * Mapped files do not count, because the kernel can drop them.
 *
 * @param {number | undefined} pid
 */
function peakMibOf(pid) {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    const kibOf = (/** @type {string} */ name) => Number(new RegExp(`${name}:\\s*(\\d+)`).exec(status)?.[1] ?? 0);
    return Math.round((kibOf('VmHWM') - kibOf('RssFile')) / 1024);
  } catch {
    return 0;
  }
}

/** @param {string} program */
async function measure(program) {
  /** @type {(() => unknown)[]} */
  const releases = [];
  const scope = { after: (/** @type {() => unknown} */ release) => void releases.push(release) };
  const certificates = new Certificates(tempDir(scope));
  const cluster = await startCluster(scope, { certificates, flags: ['--bcrypt-cost=4', '--unsafe-no-fsync'] });
  const tls = certificates.client('good');
  const admin = cluster.members[0]?.connect();
  await admin?.auth.addUser(root.user, root.password);
  await admin?.auth.grantRole(root.user, 'root');
  await admin?.auth.enable();
  const writer = connect(cluster.urls.join(), { tls, auth: root });
  const channel = new Channel({ endpoints: cluster.urls, tls });
  const logIn = async () =>
    (await channel.call(authService.authenticate, { name: root.user, password: root.password })).token;
  const tokens = await Promise.all(Array.from({ length: Number(values.logins) }, logIn));
  let count = 0;
  const put = (/** @type {number} */ bytes) => writer.put(`app/${count++ % load.ranges}/key`, 'x'.repeat(bytes));
  while (count < load.oldEvents) await Promise.all(Array.from({ length: 10 }, () => put(load.oldBytes)));
  const { revision } = await writer.put('start', '');

  const port = await freePort();
  const [own, served] = [
    certificates.issue('nameless', { commonName: '' }),
    certificates.issue('proxy', { hosts: ['127.0.0.1'] }),
  ];
  const command = commandOf(
    ...[program, 'grpc-proxy', 'start', `--endpoints=${cluster.urls}`, `--data-dir=${tempDir(scope)}`],
    ...[`--listen-addr=127.0.0.1:${port}`, `--advertise-client-url=127.0.0.1:${port}`],
    ...[`--cacert=${certificates.path('authority.crt')}`, `--cert=${own}.crt`, `--key=${own}.key`],
    ...[`--cert-file=${served}.crt`, `--key-file=${served}.key`],
  );
  const stop = (/** @type {NodeJS.Signals} */ signal) => proxy.stop(signal);
  const group = new ControlGroup(scope, 'memory', /** @type {Member} */ ({ port, stop }));
  group.limitMemory(256 << 20);
  let proxy = startProcess(scope, group.wrap(command));
  await proxy.logged('started gRPC proxy');

  const figures = { peakMib: 0, crashes: 0, peakWatches: 0 };
  const watches = async () => (await Promise.all(cluster.members.map(watchesAt))).reduce((a, b) => a + b);
  const sampler = setInterval(async () => {
    figures.peakMib = Math.max(figures.peakMib, peakMibOf(proxy.pid));
    if (!proxy.isRunning) {
      figures.crashes++;
      proxy = startProcess(scope, group.wrap(command));
    }
    const now = await watches();
    figures.peakWatches = Math.max(figures.peakWatches, now);
  }, 250);

  const done = new AbortController();
  const secureContext = createSecureContext(tls);
  /** @type {ClientHttp2Session[]} */
  const sessions = [];
  const watchers = Array.from({ length: 2 * load.connections }, (_, at) => {
    const connection = at >> 1;
    const isOdd = values.large || Math.floor(at / 100) === 3;
    const pace = !isOdd || (values.large && at >= 20) ? 'prompt' : connection % 2 && !values.large ? 'slow' : 'stalled';
    // The clients of a login are one application, which has its own ranges.
    const range = (connection % 50) + 50 * (at % 2);
    const watcher = new Watcher(range % load.ranges, pace, isOdd ? 1 : revision + 1);
    const dial = () => connectHttp2(`https://127.0.0.1:${port}`, { secureContext }).on('error', () => {});
    const session = () => {
      const last = sessions[connection];
      sessions[connection] = last === undefined || last.closed || last.destroyed ? dial() : last;
      return sessions[connection];
    };
    void watcher.run(session, tokens[connection % tokens.length] ?? '', done.signal);
    return watcher;
  });

  /** Writes, until all clients have opened `streams` streams at least. */
  const phase = async (/** @type {number} */ streams) => {
    const endMs = Date.now() + catchUpMs;
    const isConnecting = () => Date.now() < endMs && watchers.some((watcher) => watcher.streams < streams);
    for (let round = 0; round < phaseRounds || isConnecting(); round++)
      await Promise.allSettled([sleep(100), ...Array.from({ length: load.putsEachRound }, () => put(valueBytes))]);
  };
  await phase(1);
  proxy.signal('SIGKILL');
  figures.crashes--;
  await phase(2);
  const counts = await Promise.all(cluster.members.map(watchesAt));
  const streamsBefore = watchers.map(({ streams }) => streams);
  await cluster.members[counts.indexOf(Math.max(...counts))]?.stop('SIGKILL');
  await phase(2);

  const last = (await writer.put('app/end', '')).revision;
  /** @type {number[][]} */
  const history = Array.from({ length: load.ranges }, () => []);
  for await (const change of writer.watch({ prefix: 'app/' }, { revision: 1 })) {
    if (change.revision === last) break;
    history[Number(change.key.split('/')[1])]?.push(change.revision);
  }
  const isComplete = (/** @type {Watcher} */ { revisions, range, first }) =>
    revisions.join() === history[range]?.filter((at) => at >= first).join();
  const incomplete = async (/** @type {Watcher[]} */ some) => {
    for (const endMs = Date.now() + catchUpMs; Date.now() < endMs && !some.every(isComplete);) await sleep(500);
    return some.filter((watcher) => !isComplete(watcher)).length;
  };
  const others = watchers.filter(({ pace }) => pace !== 'prompt');
  const promptIncomplete = await incomplete(watchers.filter(({ pace }) => pace === 'prompt'));
  for (const watcher of others) {
    watcher.pace = 'prompt';
    watcher.stream?.resume();
  }
  const othersIncomplete = await incomplete(others);
  await sleep(3000);
  const streamsEnded = watchers.filter(({ streams }, at) => streams > (streamsBefore[at] ?? 0)).length;
  const finalWatches = await watches();
  console.log(program, { ...figures, finalWatches, events: count, promptIncomplete, othersIncomplete, streamsEnded });

  done.abort();
  clearInterval(sampler);
  for (const session of sessions) session.destroy();
  channel.close();
  await Promise.all([writer.close(), cluster.stop('SIGKILL')]);
  for (const release of releases) await release();
}

for (const program of positionals.length > 0 ? positionals : ['quorate']) await measure(program);
process.exit();
