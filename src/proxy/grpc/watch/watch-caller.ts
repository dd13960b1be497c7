/** Makes the upstream calls for watches. Applies the proxy's namespace to requests, and leaves events encoded. */
import type { Bytes } from '../../../base/bytes.js';
import type { Init, Method } from '../../../base/message-table.js';
import { productVersion } from '../../../base/version.js';
import type { Caller, CallOptions, Stream, StreamEvents } from '../../../client/caller.js';
import type { Namespace } from '../namespace.js';
import { decodeUpstream } from './event-batch.js';

/** Tells members that a stream's token may be that of a client, which the proxy cannot renew. */
const headers = { 'user-agent': `quorate-proxy/${productVersion}` };

export class WatchCaller implements Caller {
  constructor(
    readonly caller: Caller,
    readonly namespace?: Namespace,
  ) {}

  /** Only for count-only requests, because the namespace is not stripped from the response. */
  call<Request, Response>(method: Method<Request, Response>, request: Init<Request>, options?: CallOptions) {
    return this.caller.call(method, this.#withNamespace(request), options);
  }

  /** Only for `Watch`. Each message is an `UpstreamResponse`. */
  open<Request, Response>(
    method: Method<Request, Response>,
    events: StreamEvents<Response>,
    options?: CallOptions,
  ): Stream<Request> {
    const decoding = { ...method, decodeResponse: (bytes: Bytes) => decodeUpstream(bytes, this.namespace) };
    const stream = this.caller.open(decoding, events, { ...options, headers });
    return {
      send: (request) => stream.send(this.#withNamespace(request)),
      halfClose: () => stream.halfClose(),
      cancel: (reason) => stream.cancel(reason),
      pause: () => stream.pause(),
      resume: () => stream.resume(),
    };
  }

  #withNamespace<Request>(request: Init<Request>): Init<Request> {
    return (this.namespace?.request(request as object) ?? request) as Init<Request>;
  }
}
