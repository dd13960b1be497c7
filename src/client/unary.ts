/**
 * A minimal client for any gRPC server: unary calls with raw bytes, over one connection, without retries. For clusters,
 * use `channel/`, which encodes requests, fails over, logs in and retries.
 */
import type { ConnectionOptions } from 'node:tls';
import type { Bytes } from '../base/bytes.js';
import { peerAddress } from '../net/peers/peer-url.js';
import { CallHead, type ClientCall, type ClientConnection, type ClientEvents } from '../wire/grpc/client.js';
import { type GrpcCode, grpcCode } from '../wire/grpc/service.js';
import type { Header } from '../wire/http2/hpack-encoder.js';
import { Dialer, type Target } from './connection.js';

/** Thrown when a call ends with a non-OK status. The message is the server's status text. */
export class CallFailed extends Error {
  override readonly name = 'CallFailed';

  constructor(
    readonly code: GrpcCode,
    text: string,
  ) {
    super(text);
  }
}

export class UnaryResponse implements ClientEvents {
  #response: Bytes | undefined;

  constructor(
    readonly resolve: (response: Bytes) => void,
    readonly reject: (cause: CallFailed) => void,
  ) {}

  message(_call: ClientCall, bytes: Bytes, start: number, end: number): void {
    this.#response = bytes.slice(start, end);
  }

  ended(_call: ClientCall, code: GrpcCode, text: string): void {
    if (code !== grpcCode.ok) this.reject(new CallFailed(code, text));
    else if (this.#response === undefined) this.reject(new CallFailed(grpcCode.internal, 'no answer'));
    else this.resolve(this.#response);
  }
}

/** `metadata` is sent with every call. */
type DialOptions = Pick<Target, 'dialTimeoutMs'> & { readonly metadata?: readonly Header[] };

/** Generous, because a large compaction is slow on a busy machine. It only guards against calls that hang. */
const defaultTimeoutMs = 180_000;

export class UnaryClient implements Disposable {
  readonly #heads = new Map<string, CallHead>();

  private constructor(
    readonly dialer: Dialer,
    readonly connection: ClientConnection,
    readonly authority: string,
    private readonly metadata: readonly Header[],
  ) {}

  /**
   * Connects to a URL such as `http://127.0.0.1:2379`. For `https`, `tls` holds the trusted CAs and our own
   * certificate.
   */
  static async dial(
    url: string,
    tls: ConnectionOptions = {},
    { metadata = [], ...limits }: DialOptions = {},
  ): Promise<UnaryClient> {
    const { host, port, secure, authority } = peerAddress(url);
    const dialer = new Dialer();
    const connection = await dialer.dial({ host, port, ...limits, ...(secure && { tls }) });
    return new UnaryClient(dialer, connection, authority, metadata);
  }

  /** `path` is, for example, `/etcdserverpb.KV/Put`. Rejects with `CallFailed`. */
  call(path: string, request: Bytes, timeoutMs = defaultTimeoutMs): Promise<Bytes> {
    let head = this.#heads.get(path);
    if (head === undefined) {
      head = new CallHead(path, this.authority, { metadata: this.metadata });
      this.#heads.set(path, head);
    }
    return new Promise((resolve, reject) => {
      this.connection.call(head, request, new UnaryResponse(resolve, reject), timeoutMs);
    });
  }

  close(): void {
    this.dialer.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
