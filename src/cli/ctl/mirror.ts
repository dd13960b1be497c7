/** `quoratectl make-mirror`: copies keys to another cluster, then keeps replicating their changes. */

import { type Bytes, concatBytes, noBytes } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { countText } from '../../base/text/count-text.js';
import { parseJson } from '../../base/text/json.js';
import { Channel } from '../../client/channel/channel.js';
import { EtcdError } from '../../client/errors.js';
import { type Span, spanOf } from '../../client/kv/keys.js';
import { pagesOf } from '../../client/kv/pages.js';
import { paced } from '../../client/paced-caller.js';
import { Backoff } from '../../client/retry.js';
import { authService, type Event, EventEventType, type KeyValue } from '../../gen/api.js';
import { dashboardHeader } from '../../http/dashboard-requests.js';
import type { Command } from '../command-tree.js';
import { bool, int, text, uint } from '../flags.js';
import { argumentBytes } from './argument-bytes.js';
import { BatchWriter, type Write } from './batch-writer.js';
import { userAndPassword } from './connect.js';
import { badArguments, exitCode, Failure } from './failure.js';
import { groups } from './groups.js';
import { requestWith } from './metrics.js';
import { forecastTimeoutMs, pairsUnder, warnOfQuotas } from './quota-forecast.js';
import { inSession, type Session } from './session.js';
import { cancellationOf, ResponseWatch, readAheadBytes } from './watch/response-watch.js';

const reportIntervalMs = 30_000;
/** Keeps batches small, so that a keepalive ping does not time out behind one on a slow link. */
const batchBytesMax = 64 << 10;

export const makeMirrorCommand: Command = {
  use: 'make-mirror [options] <destination>',
  short: 'Makes a mirror at the destination etcd cluster',
  group: groups.utility,
  flags: [
    text('prefix', 'Key-value prefix to mirror'),
    int('rev', 'Specify the kv revision to start to mirror'),
    uint('max-txn-ops', 'Maximum number of operations permitted in a transaction during syncing updates.', '128'),
    text('dest-prefix', 'destination prefix to mirror a prefix to a different prefix in the destination cluster'),
    bool('no-dest-prefix', 'mirror key-values to the root of the destination cluster'),
    text('dest-cert', 'Identify secure client using this TLS certificate file for the destination cluster'),
    text('dest-key', 'Identify secure client using this TLS key file'),
    text('dest-cacert', 'Verify certificates of TLS enabled secure servers using this CA bundle'),
    bool('dest-insecure-transport', 'Disable transport security for client connections', 'true'),
    text('dest-user', 'Destination username[:password] for authentication (prompt if password is not supplied)'),
    text(
      'dest-password',
      "Destination password for authentication (if this option is used, --user option shouldn't include password)",
    ),
  ],
  run: inSession(async (session) => {
    const destination = session.onlyArgument('make-mirror takes one destination argument');
    if (session.isOn('no-dest-prefix') && session.text('dest-prefix') !== '')
      throw badArguments('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one');
    const { target, get } = await openTarget(session, destination);
    const mirror = new Mirror(session, target);
    session.output.becomeLog?.();
    const report = setInterval(() => session.print(`${mirror.total}\n`), reportIntervalMs);
    try {
      await mirror.warnIfOverQuota(target, get);
      await mirror.run();
    } finally {
      clearInterval(report);
      if (mirror.total > 0)
        session.output.err(`make-mirror stopped after copying ${countText(mirror.total, 'change')}\n`);
      target.close();
    }
  }),
};

/** Fetches one of the destination's `/quorate/` pages. */
type FetchPage = (path: string) => Promise<unknown>;

async function openTarget(session: Session, endpoint: string): Promise<{ target: Channel; get: FetchPage }> {
  const file = (name: string) => session.text(name) || undefined;
  const [cert, key, ca, user] = ['dest-cert', 'dest-key', 'dest-cacert', 'dest-user'].map(file);
  const isPlaintext = session.isOn('dest-insecure-transport') && (cert ?? key ?? ca) === undefined;
  const prompt = 'Destination Password: ';
  const login = user && (await userAndPassword(session, user, session.text('dest-password'), prompt));
  try {
    const target = new Channel({
      endpoints: endpoint,
      dialTimeoutMs: session.connectTimeoutMs,
      keepaliveTimeMs: session.durationMs('keepalive-time'),
      // With no endpoint to fail over to, wait longer: add the idle time that etcdctl allows before a ping.
      keepaliveTimeoutMs:
        Math.max(10_000, session.durationMs('keepalive-time') || Number.POSITIVE_INFINITY) +
        session.durationMs('keepalive-timeout'),
      ...(!isPlaintext && { tls: { cert, key, ca } }),
      ...(login || {}),
    });
    const get: FetchPage = async (path) => {
      const timeoutMs = forecastTimeoutMs;
      const send = (extraHeaders = {}) =>
        requestWith(isPlaintext ? undefined : { cert, key, ca }, endpoint, {
          method: 'GET',
          path,
          timeoutMs,
          headers: { [dashboardHeader]: 'quoratectl', ...extraHeaders },
        });
      const reply = await send();
      if (!login || ![401, 403].includes(reply.status)) return parseJson(reply.body);
      const { token } = await target.call(
        authService.authenticate,
        { name: login.user, password: login.password },
        { timeoutMs },
      );
      return parseJson((await send({ Authorization: token })).body);
    };
    return { target, get };
  } catch (cause) {
    throw badArguments(errorText(cause));
  }
}

class Mirror {
  readonly #session: Session;
  readonly #writer: BatchWriter;
  readonly #txnOpsMax: number;
  readonly #prefix: Bytes;
  readonly #range: Span;
  readonly #targetPrefix: Bytes;
  total = 0;
  #isWatching = false;

  constructor(session: Session, target: Channel) {
    this.#session = session;
    this.#txnOpsMax = Math.max(1, session.number('max-txn-ops'));
    this.#writer = new BatchWriter(this.#withRetries(target), () => this.total++, this.#txnOpsMax, batchBytesMax);
    this.#prefix = argumentBytes(session.text('prefix'));
    this.#range = spanOf({ prefix: this.#prefix }, noBytes);
    const destPrefix = session.text('dest-prefix');
    const keepsPrefix = destPrefix === '' && !session.isOn('no-dest-prefix');
    this.#targetPrefix = keepsPrefix ? this.#prefix : argumentBytes(destPrefix);
  }

  /**
   * Once the mirror has started, retries while a cluster is unreachable, because a restart would miss deletions. As in
   * etcdctl, calls have no deadline. A write with an unknown outcome is not retried: it could land out of order.
   */
  #withRetries(channel: Channel): Pick<Channel, 'call'> {
    return paced({
      call: async (method, request, options) => {
        for (const backoff = new Backoff(); ; await backoff.pause()) {
          try {
            return await channel.call(method, request, { ...options, timeoutMs: 0 });
          } catch (cause) {
            const isUnreachable = cause instanceof EtcdError && cause.is('unreachable') && !cause.is('outcomeUnknown');
            if (!isUnreachable || (this.total === 0 && !this.#isWatching)) throw cause;
            this.#session.warn('waiting for the cluster', { error: cause.message });
          }
        }
      },
    });
  }

  /** Warns if the first copy does not fit the destination's quotas. */
  async warnIfOverQuota(target: Channel, get: FetchPage): Promise<void> {
    if (this.#session.number('rev') > 1) return;
    const writes = () => this.#initialWrites();
    await warnOfQuotas(this.#session, { under: this.#targetPrefix, writes, target: { cluster: paced(target), get } });
  }

  async *#initialWrites(): AsyncGenerator<Write> {
    for await (const pair of pairsUnder(this.#session.bulkCaller(), this.#prefix)) yield this.#put(pair);
  }

  async run(): Promise<never> {
    const fromRevision = this.#session.number('rev');
    const source = await this.#session.channel();
    const pages = pagesOf(this.#withRetries(source), this.#range, {})[Symbol.asyncIterator]();
    const first = fromRevision > 1 ? [] : await readAhead(pages);
    const startRevision = fromRevision > 1 ? fromRevision : (first[0]?.revision ?? 0) + 1;
    const watch = new ResponseWatch(source, { ...this.#range, startRevision });
    try {
      for (let batch = first; batch.length > 0; batch = await readAhead(pages))
        for (const { kvs } of batch.splice(0)) for (const pair of kvs) await this.#writer.add(this.#put(pair));
      await this.#writer.flush();
      this.#isWatching = true;
      for (let response = await watch.next(); response !== undefined; response = await watch.next()) {
        if (response.canceled) throw cancellationOf(response);
        await this.#copy(response.events);
      }
    } finally {
      watch.close();
    }
    throw new Failure('the watch has ended', exitCode.error);
  }

  /** Replays events. Each source transaction stays atomic unless it exceeds the destination's limits. */
  async #copy(events: readonly Event[]): Promise<void> {
    let operations: Write[] = [];
    let revision = 0;
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      if (kv.modRevision !== revision) {
        await this.#commit(operations);
        operations = [];
      }
      revision = kv.modRevision;
      operations.push(type === EventEventType.PUT ? this.#put(kv) : { key: this.#renamed(kv.key), put: undefined });
    }
    await this.#commit(operations);
  }

  #put({ key, value }: KeyValue): Write {
    return { key: this.#renamed(key), put: { value } };
  }

  #renamed(key: Bytes): Bytes {
    return concatBytes([this.#targetPrefix, key.subarray(this.#prefix.length)]);
  }

  async #commit(changes: readonly Write[]): Promise<void> {
    // Keep only the last change per key. A revision can change a key twice, but a txn rejects duplicate keys.
    const operations = [
      ...new Map(changes.map((change) => [Buffer.from(change.key).toString('latin1'), change])).values(),
    ];
    for (let at = 0; at < operations.length; at += this.#txnOpsMax)
      await this.#writer.send(operations.slice(at, at + this.#txnOpsMax));
  }
}

async function readAhead<Page extends { readonly kvs: readonly KeyValue[] }>(
  pages: AsyncIterator<Page>,
): Promise<Page[]> {
  const read: Page[] = [];
  for (let bytes = 0; bytes < readAheadBytes; ) {
    const next = await pages.next();
    if (next.done === true) break;
    read.push(next.value);
    for (const { key, value } of next.value.kvs) bytes += 500 + key.length + value.length;
  }
  return read;
}
