/** A watch on a raw stream, without the client's resumption. Each response is compared with the committed history. */
import { text, utf8 } from '../../base/bytes.js';
import type { Caller, Stream } from '../../client/caller.js';
import type { Etcd } from '../../client/index.js';
import { type WatchRequest, type WatchResponse, watchService } from '../../gen/api.js';
import { filtersOf } from '../../proxy/grpc/watch/client-watcher.js';
import type { Fact } from '../../server/fixtures/naive-store.js';
import { Violation } from '../checkers/checker.js';
import type { Deployment } from './deployment.js';
import { type Property, properties } from './properties.js';

export interface WatchSpec {
  /** A key that ends in a slash is a prefix. */
  readonly key: string;
  readonly startRevision?: number;
  readonly prevKv?: boolean;
  readonly noPut?: boolean;
  readonly progressNotify?: boolean;
  readonly fragment?: boolean;
}

export class CheckedWatch {
  /** The first revision not yet delivered. Without a start revision, 0 until the watch is created. */
  nextRevision: number;
  state: 'creating' | 'running' | 'compacted' | 'ended' = 'creating';
  notifications = 0;
  /** When the oldest pending progress request was sent. */
  progressRequestedMs: number | undefined;
  readonly stream: Stream<WatchRequest>;
  /** The watches of its stream, by ID. */
  readonly #streamWatches: CheckedWatch[];

  /** Opens a new stream if `via` is a client, or shares the stream of the watch `via`. */
  constructor(
    readonly deployment: Deployment,
    via: Etcd | CheckedWatch,
    readonly spec: WatchSpec,
  ) {
    const { key, startRevision = 0, prevKv = false, noPut = false, progressNotify = false, fragment = false } = spec;
    this.nextRevision = startRevision;
    this.#streamWatches = via instanceof CheckedWatch ? via.#streamWatches : [];
    this.#streamWatches.push(this);
    this.stream = via instanceof CheckedWatch ? via.stream : this.#open(via);
    const range = { key: utf8(key), rangeEnd: utf8(key.endsWith('/') ? `${key.slice(0, -1)}0` : '') };
    const filters = filtersOf({ noPut, noDelete: false });
    const watchId = this.#streamWatches.length - 1;
    this.stream.send({
      createRequest: { ...range, watchId, startRevision, prevKv, progressNotify, filters, fragment },
    });
  }

  #open(etcd: Etcd): Stream<WatchRequest> {
    const { caller } = Reflect.get(etcd, 'parts') as { caller: Caller };
    let createdCount = 0;
    let fragments: WatchResponse['events'] = [];
    const message = (part: WatchResponse) => {
      // As in Go's client, the fragments of a response must be adjacent.
      const response = { ...part, events: [...fragments, ...part.events] };
      fragments = part.fragment ? response.events : [];
      if (part.fragment) return;
      const id = response.created ? createdCount++ : response.watchId;
      for (const [at, watch] of this.#streamWatches.entries())
        if (id === -1 ? watch.state === 'running' : id === at) watch.#receive(response);
    };
    const ended = () => {
      for (const watch of this.#streamWatches) if (watch.state !== 'compacted') watch.state = 'ended';
    };
    return caller.open(watchService.watch, { message, ended }, { requireLeader: false });
  }

  /** The committed changes that this watch has not received yet. */
  get missing(): Fact[] {
    const { key, noPut } = this.spec;
    const isWatched = (other: string) => (key.endsWith('/') ? other.startsWith(key) : other === key);
    return this.deployment.model.store.history.filter(
      (fact) => fact.main >= this.nextRevision && isWatched(fact.key) && !(noPut === true && fact.value !== undefined),
    );
  }

  requestProgress(): void {
    this.progressRequestedMs ??= this.deployment.nowMs;
    this.stream.send({ progressRequest: {} });
  }

  #receive({ header, created, canceled, compactRevision, events, watchId }: WatchResponse): void {
    const revision = header?.revision ?? 0;
    if (canceled) {
      this.state = compactRevision > 0 ? 'compacted' : 'ended';
    } else if (created) {
      this.state = 'running';
      this.nextRevision ||= revision + 1;
    } else if (events.length > 0) {
      const last = events.at(-1)?.kv?.modRevision ?? 0;
      const got = events.map(({ kv }) => `${kv && text(kv.key)}@${kv?.modRevision}`).join();
      const expected = this.missing.filter(({ main }) => main <= last).map(({ key, main }) => `${key}@${main}`);
      this.#check('watchOrder', got === expected.join(), `got ${got} for ${expected}`);
      this.nextRevision = last + 1;
    } else {
      const isAccurate = revision + 1 >= this.nextRevision && this.missing.every(({ main }) => main > revision);
      this.#check('progressTrue', isAccurate, `was told of revision ${revision}, and expected ${this.nextRevision}`);
      this.nextRevision = revision + 1;
      if (watchId === -1) this.progressRequestedMs = undefined;
      else this.notifications++;
    }
  }

  #check(property: Property, holds: boolean, detail: string): void {
    if (holds) return;
    const where = `at ${Math.round(this.deployment.nowMs)} ms ${JSON.stringify(this.spec)}`;
    this.deployment.fail(new Violation(`${property}: ${properties[property]}; but ${where} ${detail}`));
  }
}
