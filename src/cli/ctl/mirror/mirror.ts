/** A running mirror: it copies the keys at one revision, then replays all later changes. */
import type { Bytes } from '../../../base/bytes.js';
import { visibleText } from '../../../base/text/visible-text.js';
import type { Channel } from '../../../client/channel/channel.js';
import { EtcdError } from '../../../client/errors.js';
import { pagesOf } from '../../../client/kv/pages.js';
import { paced } from '../../../client/paced-caller.js';
import { Backoff } from '../../../client/retry.js';
import { type Event, EventEventType, type KeyValue, kvService, type ResponseHeader } from '../../../gen/api.js';
import { BatchWriter, type Write } from '../batch-writer.js';
import { badArguments, exitCode, Failure, goErrorText } from '../failure.js';
import { invalidatingKnownIndexes } from '../index-check.js';
import { pairsUnder } from '../quota-forecast.js';
import type { Session } from '../session.js';
import { cancellationOf, ResponseWatch, readAheadBytes } from '../watch/response-watch.js';
import type { Claim } from './claim.js';
import { missingPairs, reportsExactProgress, spareEntriesOf } from './compare.js';
import { showsWrite } from './feedback.js';
import { Progress } from './progress.js';
import { destinationKey, nameOf, type Route, rangeOf } from './route.js';
import type { Start } from './start.js';
import { hasLostEntries, isCopied, planChange } from './start-plan.js';

/** Keeps batches small, so that a keepalive ping does not time out behind one on a slow link. */
const batchBytesMax = 64 << 10;
const checkpointIntervalMs = 1000;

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
  readonly #target: Channel;
  readonly #writer: BatchWriter;
  readonly #txnOpsMax: number;
  #isWatching = false;
  /** True until a put has shown that the destination lies outside the source's range. */
  #mayFeedItself = false;
  #writeRevision = 0;
  #watch: ResponseWatch | undefined;
  /** Why the mirror was stopped. It explains the errors that follow. */
  #failure: Failure | undefined;
  #progress: Progress | undefined;
  #claim: Claim | undefined;

  constructor(session: Session, { source, target, prefix, targetPrefix }: MirrorOptions) {
    this.#session = session;
    this.#source = source;
    this.route = {
      source: { cluster: this.#withRetries(source), prefix },
      destination: { cluster: this.#withRetries(target), prefix: targetPrefix },
    };
    this.#txnOpsMax = Math.max(1, session.number('max-txn-ops'));
    this.#target = target;
    // The guard reads before it writes, and another run may take over in between. So each request checks the claim.
    const claimed = this.#withRetries({
      call: async (method, request) => {
        await this.#claim?.hold();
        return target.call(method, request, { timeoutMs: 0 });
      },
    });
    // The indexes of a collection with a longer prefix lie in the mirrored range, and arrive with their records.
    const guarded = targetPrefix.length > 0 ? invalidatingKnownIndexes(claimed, targetPrefix.length) : claimed;
    const writes: Pick<Channel, 'call'> = {
      call: async (method, request, options) => {
        const response = await guarded.call(method, request, options);
        this.#writeRevision = (response as { header?: ResponseHeader }).header?.revision ?? 0;
        return response;
      },
    };
    const onWritten = (write: Write) => {
      this.total++;
      this.#progress?.wrote(write, this.#writeRevision);
    };
    this.#writer = new BatchWriter(writes, onWritten, this.#txnOpsMax, batchBytesMax);
    source.monitor.on('historyReset', ({ detail }) => this.#stopAfterReset('source', detail));
    target.monitor.on('historyReset', ({ detail }) => this.#stopAfterReset('destination', detail));
  }

  /** Closes the channel at once, so that neither a change nor a checkpoint crosses from one history to the other. */
  #stopAfterReset(side: 'source' | 'destination', detail: string): void {
    this.#stop(`the ${side} has been restored or replaced: ${detail}\nRun this command again.`);
    (side === 'source' ? this.#source : this.#target).close();
  }

  /** Detects a restore that has raised and compacted the revision, after which the channel may find no evidence. */
  async #checkDestination({ state }: Start): Promise<void> {
    const before = state.destination;
    if (before.spareEntries === undefined) return;
    if (!hasLostEntries(before, { spareEntries: await spareEntriesOf(this.route.destination) })) return;
    this.#stopAfterReset('destination', 'its revision has advanced further than its Raft log');
    throw this.#failure;
  }

  #stop(message: string): void {
    this.#failure ??= new Failure(message, exitCode.error);
    this.#watch?.close();
  }

  /**
   * Once the mirror has started, retries while a cluster is unreachable. As in etcdctl, calls have no deadline. A write
   * with an unknown outcome is not retried: it could land out of order.
   */
  #withRetries(channel: Pick<Channel, 'call'>): Pick<Channel, 'call'> {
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

  /** The writes of a full copy. */
  async *initialWrites(): AsyncGenerator<Write> {
    for await (const pair of pairsUnder(this.#session.bulkCaller(), this.route.source.prefix)) yield this.#put(pair);
  }

  async run(start: Start, claim: Claim | undefined): Promise<never> {
    const { plan, state } = start;
    const range = rangeOf(this.route.source);
    const progress = new Progress(start, () => this.#checkDestination(start));
    this.#claim = claim;
    // The check is repeated before the next checkpoint, so an error loses nothing.
    this.#target.monitor.on('connect', () => void this.#checkDestination(start).catch(() => {}));
    // Save before the first write, so that even an interrupted copy learns of the deletions that follow it.
    if (plan.copyRevision !== undefined) await progress.save();
    this.#progress = progress;
    this.#mayFeedItself = state.source.clusterId === state.destination.clusterId;
    const pages = pagesOf(this.route.source.cluster, { ...range, revision: plan.copyRevision ?? 0 }, {});
    const first = plan.copyRevision === undefined ? [] : await readAhead(pages);
    const startRevision = plan.from.revision + 1;
    const watch = new ResponseWatch(this.#source, { ...range, startRevision, progressNotify: true });
    this.#watch = watch;
    try {
      for (let batch = first; batch.length > 0; batch = await readAhead(pages))
        for (const { kvs } of batch.splice(0)) await this.#copyPage(kvs, start);
      await this.#writer.flush();
      this.#isWatching = true;
      return await this.#follow(watch, start, progress);
    } catch (cause) {
      throw this.#failure ?? cause;
    } finally {
      watch.close();
    }
  }

  /** Saves the checkpoint of a mirror that is ending. Never rejects. */
  async saveProgress(): Promise<void> {
    await this.#progress?.flush().catch(() => {});
  }

  /** Writes the pairs that the destination lacks, so that a restart rewrites nothing, but repairs what has been lost. */
  async #copyPage(page: readonly KeyValue[], { state, isDestinationEmpty }: Start): Promise<void> {
    const pairs = page.filter(({ modRevision }) => isCopied(state, modRevision));
    for (const pair of pairs) this.#progress?.read(pair);
    const onLeased = (key: Bytes) =>
      this.#session.output.err(`Warning: the mirror overwrites ${visibleText(key)}, which loses its lease.\n`);
    for (const pair of isDestinationEmpty ? pairs : await missingPairs(this.route, pairs, onLeased))
      await (this.#mayFeedItself ? this.#send([this.#put(pair)]) : this.#writer.add(this.#put(pair)));
  }

  async #send(writes: readonly Write[]): Promise<void> {
    await this.#writer.send(writes);
    const last = writes.at(-1);
    if (!this.#mayFeedItself || last?.put === undefined) return;
    this.#mayFeedItself = false;
    if (await showsWrite(this.route, this.#writeRevision))
      throw badArguments(
        `the source shows ${visibleText(last.key)}, which was just written to the destination, so the mirror would copy its own writes: choose another destination or --prefix`,
      );
  }

  async #follow(watch: ResponseWatch, start: Start, progress: Progress): Promise<never> {
    // The checkpoint of an idle range must advance too, or a compaction would overtake it.
    const mayRequestProgress = await reportsExactProgress(this.route.source);
    let silentTicks = 0;
    const timer = setInterval(() => {
      // Double the pause while there is no response, because etcd's proxy only logs an error for each request.
      if (mayRequestProgress && Number.isInteger(Math.log2(++silentTicks))) watch.requestProgress();
      this.#claim?.hold().catch((cause: unknown) => this.#stop(goErrorText(cause)));
      if (!progress.isSaveDue) return;
      progress.save().catch((cause: unknown) => {
        // A write with an unknown outcome can only set the checkpoint back, so the mirror need not end.
        if (cause instanceof EtcdError && cause.is('outcomeUnknown')) return;
        this.#stop(`cannot store the mirror's checkpoint: ${goErrorText(cause)}`);
      });
    }, checkpointIntervalMs);
    try {
      for (let response = await watch.next(); response !== undefined; response = await watch.next()) {
        if (this.#failure !== undefined) break;
        silentTicks = 0;
        if (response.canceled) throw cancellationOf(response);
        if (response.events.length === 0) progress.advance(response.header?.revision ?? 0, []);
        await this.#replay(response.events, start, progress);
      }
    } finally {
      clearInterval(timer);
    }
    throw new Failure('the watch has ended', exitCode.error);
  }

  /** Replays complete revisions. Each source transaction stays atomic unless it exceeds the destination's limits. */
  async #replay(events: readonly Event[], { plan, state }: Start, progress: Progress): Promise<void> {
    // Keep only the last change per key. A revision can change a key twice, but a txn rejects duplicate keys.
    const changes = new Map<string, Write>();
    let first = 0;
    for (const [at, { type, kv }] of events.entries()) {
      if (kv === undefined) continue;
      const change = { name: nameOf(kv.key), revision: kv.modRevision, isDeletion: type === EventEventType.DELETE };
      const action = planChange(plan, state, change);
      if (action === 'forward' || (action === 'forwardIfSourceLacksKey' && (await this.#sourceLacks(kv.key))))
        changes.set(change.name, { ...this.#put(kv), ...(change.isDeletion && { put: undefined }) });
      if (events[at + 1]?.kv?.modRevision === kv.modRevision) continue;
      const writes = [...changes.values()];
      changes.clear();
      for (let from = 0; from < writes.length; from += this.#txnOpsMax)
        await this.#send(writes.slice(from, from + this.#txnOpsMax));
      progress.advance(kv.modRevision, events.slice(first, at + 1));
      first = at + 1;
    }
  }

  async #sourceLacks(key: Bytes): Promise<boolean> {
    return (await this.route.source.cluster.call(kvService.range, { key, countOnly: true })).count === 0;
  }

  #put({ key, value }: KeyValue): Write {
    return { key: destinationKey(this.route, key), put: { value } };
  }
}

async function readAhead<Page extends { readonly kvs: readonly KeyValue[] }>(
  pages: AsyncIterator<Page>,
): Promise<Page[]> {
  const read: Page[] = [];
  for (let bytes = 0; bytes < readAheadBytes;) {
    const next = await pages.next();
    if (next.done === true) break;
    read.push(next.value);
    for (const { key, value } of next.value.kvs) bytes += 500 + key.length + value.length;
  }
  return read;
}
