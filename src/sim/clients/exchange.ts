/**
 * Tracks the simulated clients' calls: which processes are serving, and which requests are pending at each.
 *
 *     send -> pending -> responded: the checker checks the result
 *                    -> given up, or the process has ended: the outcome is unknown
 */
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import { concatBytes, noBytes } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import { errors } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { Writer } from '../../wire/proto/writer.js';
import { assert, type Checker, requestNumberField } from '../checkers/checker.js';
import type { Wait } from '../checkers/waits.js';
import type { SimHost } from '../machine/host.js';
import type { Metadata, SimCall } from './calls.js';

/** The upper bound of the clients' random timeouts. */
const timeoutMsMax = 12_000;
const requireLeader = { hasleader: 'true' };
const noMetadata = {};
export const keepAliveRpc = 'Lease/LeaseKeepAlive';

export type OpenCall = (host: SimHost, path: string, metadata: Metadata) => SimCall;
const openDirect: OpenCall = (host, path, metadata) => host.call(path, metadata);

export interface ExchangeDeps {
  readonly random: Random;
  readonly checker: Checker;
  readonly nowMs: () => number;
  readonly open?: OpenCall;
  /** A soft limit on the open calls to one process. One send in five ignores it. */
  readonly callsMax: number;
  /** If true, half of the calls get a very short timeout, and KV writes that time out are sent again. */
  readonly givesUpEarly?: boolean;
  /** Sets a timer. Without it, a client gives up only when its process next does something. */
  readonly after?: (ms: number, fn: () => void) => void;
}

export interface SendOptions {
  /** The number that identifies a write. */
  readonly number?: number;
  /** The process to call. Any serving process if undefined. */
  readonly host?: SimHost | undefined;
  readonly metadata?: Metadata;
  /** Called last, whether or not there was a response. It is not called if no request was sent. */
  readonly ended?: (hasGivenUp: boolean) => void;
}

/** The applied index and revision of the process when the request was sent. */
export interface HostPosition {
  readonly applied: number;
  readonly revision: number;
}

export type OnResponse = (call: SimCall, position: HostPosition) => void;

export interface Write<Q extends DescMessage, A extends DescMessage> {
  readonly schemas: readonly [Q, A];
  readonly request: MessageInitShape<Q>;
  /** Formats the response as the model formats the outcome. */
  format(response: MessageShape<A>, number: number): string;
}

interface PendingCall {
  readonly host: SimHost;
  readonly call: SimCall;
  readonly name: string;
  readonly onResponse: () => void;
  readonly ended: SendOptions['ended'];
  readonly sinceMs: number;
  readonly untilMs: number;
}

export class Exchange {
  responses = 0;
  unknownOutcomes = 0;
  /** The number of the last write. */
  number = 0;
  hosts: readonly SimHost[] = [];
  readonly #deps: ExchangeDeps;
  readonly #open: OpenCall;
  readonly #responseCounts = new WeakMap<SimHost, number>();
  #pending: PendingCall[] = [];

  constructor(deps: ExchangeDeps) {
    this.#deps = deps;
    this.#open = deps.open ?? openDirect;
  }

  get waiting(): boolean {
    return this.#pending.length > 0;
  }

  waits(): Wait[] {
    return this.#pending.map(({ name, sinceMs }) => ({ what: `a call of ${name}`, sinceMs }));
  }

  responseCount(host: SimHost): number {
    return this.#responseCounts.get(host) ?? 0;
  }

  addHost(host: SimHost): void {
    this.hosts = [...this.hosts, host];
  }

  /** Removes a process that has ended. Its open requests get no response. */
  removeHost(host: SimHost): void {
    const lost = this.#pending.filter((pending) => pending.host === host);
    this.unknownOutcomes += lost.length;
    this.#pending = this.#pending.filter((pending) => pending.host !== host);
    this.hosts = this.hosts.filter((each) => each !== host);
    for (const { ended } of lost) ended?.(false);
  }

  /** Handles the output of `host` after its turn, and submits its responses to the checker. */
  poll(host: SimHost): void {
    const nowMs = this.#deps.nowMs();
    const settled = this.#pending.filter(
      (pending) => pending.host === host && (isDone(pending) || nowMs >= pending.untilMs),
    );
    // Remove them first, because canceling a call may run the host and call `poll` again.
    if (settled.length > 0) this.#pending = this.#pending.filter((pending) => !settled.includes(pending));
    for (const pending of settled) {
      const givesUp = !isDone(pending);
      if (givesUp) {
        pending.call.cancel();
        this.unknownOutcomes++;
      } else {
        this.#responseCounts.set(host, this.responseCount(host) + 1);
        pending.onResponse();
      }
      pending.ended?.(givesUp);
    }
  }

  /** How long a client waits before it cancels its call. */
  randomTimeoutMs(): number {
    const { random, givesUpEarly } = this.#deps;
    if (givesUpEarly === true && random.oneIn(2)) return random.below(random.pick([5, 50, 1000]));
    return random.oneIn(5) ? random.below(timeoutMsMax) : Number.POSITIVE_INFINITY;
  }

  /** Returns a call's metadata. One call in four requires the member to have a leader. */
  randomMetadata(): Metadata {
    return this.#deps.random.oneIn(4) ? requireLeader : noMetadata;
  }

  /** `name` is a full path, or one within `etcdserverpb`. */
  open(host: SimHost, name: string, metadata: Metadata): SimCall {
    return this.#open(host, name.startsWith('/') ? name : `/etcdserverpb.${name}`, metadata);
  }

  /** Sends a write, and checks its response against the model's outcome. */
  write<Q extends DescMessage, A extends DescMessage>(
    name: string,
    write: Write<Q, A>,
    options: SendOptions = {},
  ): void {
    const { checker, givesUpEarly } = this.#deps;
    const [schema, responseSchema] = write.schemas;
    const number = ++this.number;
    checker.onWriteSent(number);
    const onResponse = (call: SimCall) => {
      const reply = this.responseOf(call, responseSchema);
      if (reply !== undefined)
        checker.checkWrite(number, typeof reply === 'string' ? reply : write.format(reply, number));
    };
    // Retry only KV writes, because a repeated grant could revive a lease that has ended.
    const repeat = (hasGivenUp: boolean) => hasGivenUp && name.startsWith('KV/') && this.write(name, write);
    const request = toBinary(schema, create(schema, write.request));
    this.send(name, request, onResponse, { ...(givesUpEarly && { ended: repeat }), ...options, number });
  }

  /** Sends a request and returns its call. Returns undefined if too many calls are open or no process is serving. */
  send(name: string, request: Uint8Array, onResponse: OnResponse, options: SendOptions = {}): SimCall | undefined {
    if (this.hosts.length === 0) return undefined;
    const { random, nowMs, callsMax, checker, after } = this.#deps;
    const { number = 0, host = random.pick(this.hosts), metadata = this.randomMetadata(), ended } = options;
    const waiting = this.#pending.reduce((count, each) => count + Number(each.host === host), 0);
    if (waiting >= callsMax && options.host === undefined && !random.oneIn(5)) return undefined;
    const position = { applied: host.assembled.member.applied, revision: checker.revisionOn(host) };
    const times = { sinceMs: nowMs(), untilMs: nowMs() + this.randomTimeoutMs() };
    const call = this.open(host, name, metadata);
    this.#pending.push({ host, call, name, onResponse: () => onResponse(call, position), ended, ...times });
    if (Number.isFinite(times.untilMs)) after?.(times.untilMs - times.sinceMs, () => call.ended || this.poll(host));
    if (number !== 0) checker.onCallOpened(number, host, call);
    // Opening the call lets the process run, and it may have ended then.
    if (!this.hosts.includes(host)) this.removeHost(host);
    call.write(number === 0 ? request : concatBytes([request, numberTag(number)]));
    return call;
  }

  /** Returns the response, or the error as text. Returns undefined if the outcome is unknown. */
  responseOf<A extends DescMessage>(call: SimCall, schema: A): MessageShape<A> | string | undefined {
    const { status } = call;
    checkIdentified(call);
    if (status?.code === grpcCode.unavailable) {
      this.unknownOutcomes++;
      return undefined;
    }
    this.responses++;
    return status?.code === grpcCode.ok ? fromBinary(schema, call.sent[0] ?? noBytes) : `refused: ${status?.text}`;
  }
}

/** On a keep-alive stream, only the first response matters. */
const isDone = ({ call, name }: PendingCall): boolean => call.ended || (name === keepAliveRpc && call.sent.length > 0);

/** Checks that a call was not rejected for lack of a user. Whenever auth is on, every client has a certificate. */
export function checkIdentified({ status }: SimCall): void {
  assert(status?.text !== errors.userEmpty.text, () => 'a client with a certificate is refused as having no user');
}

/** Encodes the number of a request as a field that its message type does not have. */
function numberTag(number: number): Uint8Array {
  const writer = new Writer(16);
  writer.varint(requestNumberField * 8);
  writer.varint(number);
  return writer.copy();
}
