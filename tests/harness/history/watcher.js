/** A client that watches all keys. If its watch ends, it continues from where it was. */
import { fromBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../../dist/base/bytes.js';
import { Watch, WatchRequestSchema } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { encoded } from './endpoint.js';
import { prefix } from './load.js';
import { plain } from './messages.js';

const pauseMs = 20;

export class Watcher {
  events = [];
  problems = [];
  /** All events up to this revision have been received. */
  revision;
  #call;
  #closed = false;

  /** `choose()` selects the endpoint for each new watch. */
  constructor(name, choose, base) {
    this.name = name;
    this.revision = base;
    void this.#run(choose);
  }

  async #run(choose) {
    while (!this.#closed) {
      await new Promise((resolve) => this.#watch(choose(), resolve));
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }

  #watch(endpoint, over) {
    const events = {
      message: (call, bytes, start, end) => {
        // Late messages belong to a watch that has been cancelled.
        if (call === this.#call) this.#read(bytes.slice(start, end));
      },
      ended: over,
    };
    const call = endpoint.open(Watch.method.watch, events);
    if (call === undefined) return over();
    this.#call = call;
    const create = {
      key: utf8(prefix),
      rangeEnd: utf8(`${prefix.slice(0, -1)}0`),
      startRevision: BigInt(this.revision + 1),
    };
    call.send(encoded(WatchRequestSchema, { requestUnion: { case: 'createRequest', value: create } }));
  }

  #read(bytes) {
    let response;
    try {
      response = fromBinary(Watch.method.watch.output, bytes);
    } catch ({ message }) {
      this.problems.push(`${this.name}, at ${this.revision}, was told what is no answer: ${message}: ${hex(bytes)}`);
      return this.again();
    }
    this.#take(response);
  }

  #take({ canceled, cancelReason, compactRevision, events }) {
    if (canceled) {
      this.problems.push(`${this.name} was cancelled: ${cancelReason} (compacted at ${compactRevision})`);
      return this.#call.cancel();
    }
    const changes = plain(events);
    if (changes.length === 0) return;
    // A revision arrives in one piece and only once.
    if (changes[0].kv.modRevision <= this.revision) {
      this.problems.push(`${this.name} was told of ${changes[0].kv.modRevision} after ${this.revision}`);
    }
    this.events.push(...changes);
    this.revision = changes.at(-1).kv.modRevision;
  }

  /** Cancels the current watch, which starts a new one. */
  again() {
    this.#call?.cancel();
  }

  /** Drops events that have been checked. */
  nextRound(final) {
    this.events = this.events.filter(({ kv }) => kv.modRevision > final);
    this.problems = [];
  }

  close() {
    this.#closed = true;
    this.again();
  }
}

const hex = (bytes) => Buffer.from(bytes).toString('hex').slice(0, 1000);
