/** Watches all keys on one server and reports each event separately, however the server groups them. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { Watch, WatchRequestSchema, WatchResponseSchema } from '../../../../dist/gen/etcdserverpb/rpc_pb.js';

const zero = Uint8Array.of(0);

export class Follower {
  /** The revision of the newest event. */
  #seen;
  #tell;
  #call;
  #over = false;
  #awaited = Number.POSITIVE_INFINITY;
  #arrived = () => {};

  /** `tell` receives lists with the events since `from`. If the server ends the watch, the last item says how. */
  constructor(client, from, tell) {
    this.#seen = from - 1;
    this.#tell = tell;
    this.goOn(client);
  }

  /** Continues the watch where it was, as clients do after a server restart. */
  goOn(client) {
    const value = { key: zero, rangeEnd: zero, startRevision: BigInt(this.#seen + 1), prevKv: true };
    const request = create(WatchRequestSchema, { requestUnion: { case: 'createRequest', value } });
    this.#call = client.open(Watch.method.watch, {
      message: (_call, bytes, start, end) => this.#hear(fromBinary(WatchResponseSchema, bytes.slice(start, end))),
      ended: (call, code, text) => {
        if (call === this.#call) this.#end({ code, text });
      },
    });
    this.#call.send(toBinary(WatchRequestSchema, request));
  }

  #hear({ events, canceled, cancelReason }) {
    if (events.length > 0) this.#seen = Number(events.at(-1).kv.modRevision);
    this.#tell(events);
    if (canceled) this.#end({ cancelReason });
    else if (this.#seen >= this.#awaited) this.#arrived();
  }

  #end(how) {
    this.#over = true;
    this.#tell([how]);
    this.#arrived();
  }

  /** Resolves when the events of a revision have arrived, or when the watch has ended. */
  reach(revision) {
    this.#awaited = revision;
    return new Promise((resolve) => {
      this.#arrived = resolve;
      if (this.#over || this.#seen >= revision) resolve();
    });
  }

  /** Ends the watch without reporting it. */
  close() {
    const call = this.#call;
    this.#call = undefined;
    call?.cancel();
  }
}
