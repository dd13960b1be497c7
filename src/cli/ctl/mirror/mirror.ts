/** A running mirror: it copies the keys at one revision, then replays all later changes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Bytes, concatBytes, equalBytes } from '../../../base/bytes.js';
import { countText } from '../../../base/text/count-text.js';
import type { Channel } from '../../../client/channel/channel.js';
import { EtcdError } from '../../../client/errors.js';
import { pagesOf } from '../../../client/kv/pages.js';
import { paced } from '../../../client/paced-caller.js';
import { Backoff } from '../../../client/retry.js';
import {
  type Event,
  EventEventType,
  type KeyValue,
  maintenanceService,
  type ResponseHeader,
} from '../../../gen/api.js';
import { BatchWriter, type Write } from '../batch-writer.js';
import { exitCode, Failure, goErrorText } from '../failure.js';
import { pairsUnder } from '../quota-forecast.js';
import type { Session } from '../session.js';
import { cancellationOf, ResponseWatch, readAheadBytes } from '../watch/response-watch.js';
import { Progress } from './progress.js';
import { destinationKey, ignoreDenial, type Route, rangeOf } from './route.js';
import { clusterStateOf, countKeys, type Start } from './start.js';

/** Keeps batches small, so that a keepalive ping does not time out behind one on a slow link. */
const batchBytesMax = 64 << 10;
const checkpointIntervalMs = 1000;
/** How long a mirror that ends waits for its last checkpoint. Without it, the next start only replays more. */
const lastSaveTimeoutMs = 2000;

export interface MirrorOptions {
  readonly source: Channel;
  readonly target: Channel;
  readonly prefix: Bytes;
  readonly targetPrefix: Bytes;
}

export class Mirror {
  readonly route: Route;
  total = 0;
  readonly #session: Session;
  readonly #source: Channel;
  readonly #writer: BatchWriter;
  readonly #txnOpsMax: number;
  #isWatching = false;
  #sourceKeys = 0;
  #targetHeader: ResponseHeader | undefined;
  #progress: Progress | undefined;

  constructor(session: Session, { source, target, prefix, targetPrefix }: MirrorOptions) {
    this.#session = session;
    this.#source = source;
    const cluster = this.#withRetries(target, (header) => {
      this.#targetHeader = header ?? this.#targetHeader;
    });
    this.route = {
      source: { cluster: this.#withRetries(source), prefix },
      destination: { cluster, prefix: targetPrefix },
    };
    this.#txnOpsMax = Math.max(1, session.number('max-txn-ops'));
    this.#writer = new BatchWriter(cluster, () => this.total++, this.#txnOpsMax, batchBytesMax);
  }

  /**
   * Once the mirror has started, retries while a cluster is unreachable. As in etcdctl, calls have no deadline. A write
   * with an unknown outcome is not retried: it could land out of order.
   */
  #withRetries(channel: Channel, onHeader?: (header: ResponseHeader | undefined) => void): Pick<Channel, 'call'> {
    return paced({
      call: async (method, request, options) => {
        for (const backoff = new Backoff(); ; await backoff.pause()) {
          try {
            const response = await channel.call(method, request, { ...options, timeoutMs: 0 });
            onHeader?.((response as { header?: ResponseHeader }).header);
            return response;
          } catch (cause) {
            const isUnreachable = cause instanceof EtcdError && cause.is('unreachable') && !cause.is('outcomeUnknown');
            if (!isUnreachable || (this.total === 0 && !this.#isWatching)) throw cause;
            this.#session.warn('waiting for the cluster', { error: cause.message });
          }
        }
      },
    });
  }

  /** The writes of a full copy. */
  async *initialWrites(): AsyncGenerator<Write> {
    for await (const pair of pairsUnder(this.#session.bulkCaller(), this.route.source.prefix)) yield this.#put(pair);
  }

  async run(start: Start): Promise<never> {
    const { kind, revision, copiesKeys } = start.plan;
    const range = rangeOf(this.route.source);
    const progress = new Progress(start, () => clusterStateOf(this.#targetHeader));
    // Save before the first write, so that even an interrupted copy learns of the deletions that follow it.
    if (kind === 'fresh' && copiesKeys) await progress.save();
    this.#progress = progress;
    const pages = pagesOf(this.route.source.cluster, { ...range, revision }, {});
    const first = copiesKeys ? await readAhead(pages) : [];
    const watch = new ResponseWatch(this.#source, { ...range, startRevision: revision + 1, progressNotify: true });
    try {
      for (let batch = first; batch.length > 0; batch = await readAhead(pages))
        for (const { kvs } of batch.splice(0)) await this.#copyPage(kvs, start.state.isDestinationEmpty);
      await this.#writer.flush();
      if (kind === 'fresh' && copiesKeys && !start.state.isDestinationEmpty) await this.#warnOfOtherKeys();
      this.#isWatching = true;
      return await this.#follow(watch, progress);
    } finally {
      watch.close();
    }
  }

  /** Saves the checkpoint of a mirror that is ending. Never rejects. */
  async saveProgress(): Promise<void> {
    await Promise.race([this.#progress?.flush().catch(() => {}), sleep(lastSaveTimeoutMs, undefined, { ref: false })]);
  }

  /** Writes the pairs that the destination lacks, so that a restart rewrites nothing, but repairs what has been lost. */
  async #copyPage(pairs: readonly KeyValue[], wasDestinationEmpty: boolean): Promise<void> {
    this.#sourceKeys += pairs.length;
    const writes = new Map(pairs.map((pair) => this.#put(pair)).map((write) => [nameOf(write.key), write]));
    if (!wasDestinationEmpty) await this.#dropUnchanged(writes).catch(ignoreDenial);
    for (const write of writes.values()) await this.#writer.add(write);
  }

  async #dropUnchanged(writes: Map<string, Write>): Promise<void> {
    const keys = [...writes.values()].map(({ key }) => key);
    const [key, last] = [keys[0], keys.at(-1)];
    if (key === undefined || last === undefined) return;
    const range = { key, rangeEnd: concatBytes([last, Uint8Array.of(0)]) };
    for await (const { kvs } of pagesOf(this.route.destination.cluster, range, {}))
      for (const { key, value, lease } of kvs) {
        const wanted = writes.get(nameOf(key))?.put?.value;
        if (wanted !== undefined && lease === 0n && equalBytes(wanted, value)) writes.delete(nameOf(key));
      }
  }

  async #warnOfOtherKeys(): Promise<void> {
    const others = ((await countKeys(this.route.destination).catch(ignoreDenial))?.count ?? 0) - this.#sourceKeys;
    if (others > 0)
      this.#session.output.err(`Warning: the destination keeps ${countText(others, 'key')} that the source lacks.\n`);
  }

  async #follow(watch: ResponseWatch, progress: Progress): Promise<never> {
    let failure: unknown = new Failure('the watch has ended', exitCode.error);
    // The checkpoint of an idle range must advance too, or a compaction would overtake it.
    const mayRequestProgress = await reportsExactProgress(this.#source);
    const timer = setInterval(() => {
      if (mayRequestProgress) watch.requestProgress();
      if (!progress.isSaveDue) return;
      progress.save().catch((cause: unknown) => {
        // A write with an unknown outcome can only set the checkpoint back, so the mirror need not end.
        if (cause instanceof EtcdError && cause.is('outcomeUnknown')) return;
        failure = new Failure(`cannot store the mirror's checkpoint: ${goErrorText(cause)}`, exitCode.error);
        watch.close();
      });
    }, checkpointIntervalMs);
    try {
      for (let response = await watch.next(); response !== undefined; response = await watch.next()) {
        if (response.canceled) throw cancellationOf(response);
        if (response.events.length === 0) progress.advance(response.header?.revision ?? 0, 'idle');
        await this.#replay(response.events, progress);
      }
    } finally {
      clearInterval(timer);
    }
    throw failure;
  }

  /** Replays complete revisions. Each source transaction stays atomic unless it exceeds the destination's limits. */
  async #replay(events: readonly Event[], progress: Progress): Promise<void> {
    // Keep only the last change per key. A revision can change a key twice, but a txn rejects duplicate keys.
    const changes = new Map<string, Write>();
    for (const [at, { type, kv }] of events.entries()) {
      if (kv === undefined) continue;
      const write = this.#put(kv);
      changes.set(nameOf(write.key), type === EventEventType.PUT ? write : { key: write.key, put: undefined });
      if (events[at + 1]?.kv?.modRevision === kv.modRevision) continue;
      const writes = [...changes.values()];
      changes.clear();
      for (let from = 0; from < writes.length; from += this.#txnOpsMax)
        await this.#writer.send(writes.slice(from, from + this.#txnOpsMax));
      progress.advance(kv.modRevision, 'change');
    }
  }

  #put({ key, value }: KeyValue): Write {
    return { key: destinationKey(this.route, key), put: { value } };
  }
}

const nameOf = (key: Bytes): string => Buffer.from(key).toString('latin1');

/** Before 3.5.13, etcd could respond to a progress request with a revision whose events it had not yet sent. */
async function reportsExactProgress(source: Channel): Promise<boolean> {
  const status = await source.call(maintenanceService.status, {}).catch(() => undefined);
  return (status?.version ?? '').localeCompare('3.5.13', 'en', { numeric: true }) >= 0;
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
