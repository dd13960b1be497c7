/** One watch stream with several watchers. It checks that each gets exactly its events, in order. */
import { utf8 } from '../../base/bytes.js';
import * as rpc from '../../gen/etcdserverpb/rpc_pb.js';
import type { Fact } from '../../server/fixtures/naive-store.js';
import type { ClientCall } from '../../wire/grpc/client.js';
import { assert } from '../checkers/checker.js';
import { checkKv, type Ending, encode, eventsOf, headOf } from './calls.js';
import type { SimConnection } from './connection.js';
import { drawKey } from './kv-user.js';
import type { Scene } from './scene.js';

const { NOPUT, NODELETE } = rpc.WatchCreateRequest_FilterType;

interface Watcher {
  readonly key: string;
  readonly end: string | undefined;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly filters: rpc.WatchCreateRequest_FilterType[];
  /** 0 until the member has said where a watcher without a start revision begins. */
  startRevision: number;
  isCreated: boolean;
  isCanceled: boolean;
  seenEvents: number;
}

export class WatchUser {
  readonly call: ClientCall;
  readonly #watchers = new Map<bigint, Watcher>();
  #lastId = 0n;

  constructor(
    readonly connection: SimConnection,
    readonly scene: Scene,
  ) {
    const events = eventsOf(rpc.WatchResponseSchema, scene.random.oneIn(2), {
      message: (response) => this.#onResponse(response),
      ended: (ending) => this.#onEnd(ending),
    });
    this.call = connection.client.open(headOf('Watch/Watch'), events);
    for (let count = 1 + scene.random.below(3); count > 0; count--) this.#create();
  }

  get isCaughtUp(): boolean {
    const isDone = (watcher: Watcher) => watcher.isCreated && this.#missing(watcher).length === 0;
    return this.call.ended || [...this.#watchers.values()].every(isDone);
  }

  /** Replaces a watcher by a new one. */
  change(): void {
    const [watchId, watcher] = [...this.#watchers].find(([, { isCanceled }]) => !isCanceled) ?? [];
    if (watchId !== undefined && watcher !== undefined) {
      watcher.isCanceled = true;
      this.call.send(encode(rpc.WatchRequestSchema, { requestUnion: { case: 'cancelRequest', value: { watchId } } }));
    }
    this.#create();
  }

  #create(): void {
    const { random, checker } = this.scene;
    const [key, end] = random.oneIn(4) ? [drawKey(this.scene), undefined] : ['big/', random.pick(['big/12', 'big0'])];
    const startRevision = random.oneIn(2) ? Math.max(1, checker.revision - random.pick([0, 5, 100])) : 0;
    const filters = random.pick([[], [], [], [NOPUT], [NODELETE]]);
    const options = { prevKv: random.oneIn(2), fragment: random.oneIn(2), filters };
    const watchId = ++this.#lastId;
    this.#watchers.set(watchId, {
      key,
      end,
      startRevision,
      ...options,
      isCreated: false,
      isCanceled: false,
      seenEvents: 0,
    });
    const value = {
      ...options,
      watchId,
      key: utf8(key),
      rangeEnd: utf8(end ?? ''),
      startRevision: BigInt(startRevision),
    };
    this.call.send(encode(rpc.WatchRequestSchema, { requestUnion: { case: 'createRequest', value } }));
  }

  /** The committed events that the watcher has not seen yet. */
  #missing({ key, end, startRevision, filters, seenEvents }: Watcher): Fact[] {
    const { checker } = this.scene;
    return checker
      .events(key, end, startRevision, checker.revision)
      .filter(({ value }) => !filters.includes(value === undefined ? NODELETE : NOPUT))
      .slice(seenEvents);
  }

  #onResponse(response: rpc.WatchResponse): void {
    const { checker, totals } = this.scene;
    const { compacted } = checker.model.store;
    const watcher = this.#watchers.get(response.watchId);
    // The client's cancel may cross the member's, and is then confirmed too.
    assert(
      watcher !== undefined || response.canceled,
      () => `exact: a response for watcher ${response.watchId}: ${response.cancelReason}`,
    );
    if (watcher === undefined) return;
    assert(watcher.isCreated !== response.created, () => 'exact: a watcher must begin with exactly one "created"');
    watcher.isCreated = true;
    watcher.startRevision ||= Number(response.header?.revision) + 1;
    const missing = this.#missing(watcher);
    response.events.forEach(({ kv, prevKv }, at) => {
      const fact = missing[at];
      checkKv('an event', kv, fact);
      if (fact === undefined || (prevKv === undefined && fact.main <= compacted)) return;
      checkKv("an event's previous value", prevKv, watcher.prevKv ? checker.previousChange(fact) : undefined);
    });
    const { length } = response.events;
    const endsRevision = length === 0 || missing[length]?.main !== missing[length - 1]?.main;
    assert(response.fragment ? watcher.fragment : endsRevision, () => 'exact: a response ends within a revision');
    watcher.seenEvents += length;
    totals.events += length;
    if (response.fragment) totals.fragments++;
    if (!response.canceled) return;
    const isCompacted = response.compactRevision > watcher.startRevision && response.compactRevision <= compacted;
    assert(watcher.isCanceled || isCompacted, () => `watchEnds: a watcher was canceled: ${response.cancelReason}`);
    this.#watchers.delete(response.watchId);
  }

  #onEnd({ call, text }: Ending): void {
    const { checker, totals } = this.scene;
    const { connection } = this;
    if (connection.isClosed || text === 'context canceled') return;
    // The member closes a connection that freezes in the middle of a frame, and a full pool admits no new stream.
    if ((connection.hasStalled && !connection.client.http2.open) || (call.refused && !call.hasHeaders)) return;
    const isLost = (watcher: Watcher) => (this.#missing(watcher)[0]?.main ?? Infinity) <= checker.model.store.compacted;
    assert([...this.#watchers.values()].some(isLost), () => `watchEnds: a stream ended without a compaction: ${text}`);
    totals.lostWatches++;
  }
}
