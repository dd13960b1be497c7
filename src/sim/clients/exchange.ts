/**
 * The exchange between clients and members: which processes serve, what they were asked, and what they answered.
 *
 *     ask -> waiting -> answered: the checker checks the answer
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
import { grpcCode } from '../../wire/grpc/service.js';
import { Writer } from '../../wire/proto/writer.js';
import { type Checker, numberField } from '../checkers/checker.js';
import type { SimHost } from '../machine/host.js';
import type { Metadata, SimCall } from './calls.js';

/** A client that cancels its call does so within this time. */
const timeoutMs = 12_000;
const askForLeader = { hasleader: 'true' };
const nothing = {};
export const keepAlive = 'Lease/LeaseKeepAlive';

/** Starts a call of a method. */
export type OpenCall = (host: SimHost, path: string, metadata: Metadata) => SimCall;
const directly: OpenCall = (host, path, metadata) => host.call(path, metadata);

export interface ExchangeParts {
  readonly random: Random;
  readonly checker: Checker;
  readonly nowMs: () => number;
  readonly open?: OpenCall;
  /** The limit on open calls to one process. A few clients send their request although it is reached. */
  readonly callsMax: number;
}

export interface AskOptions {
  /** The number that identifies a write. */
  readonly number?: number;
  /** The process to ask. Any serving process if undefined. */
  readonly host?: SimHost | undefined;
}

interface PendingCall {
  readonly host: SimHost;
  readonly call: SimCall;
  readonly answered: (call: SimCall) => void;
  readonly untilMs: number;
  /** Whether the call is a stream, of which only the first answer matters. */
  readonly stream: boolean;
}

export class Exchange {
  answers = 0;
  unknown = 0;
  /** The number of the last write. */
  number = 0;
  /** The processes that serve. */
  hosts: readonly SimHost[] = [];
  readonly #parts: ExchangeParts;
  readonly #open: OpenCall;
  #asked: PendingCall[] = [];

  constructor(parts: ExchangeParts) {
    this.#parts = parts;
    this.#open = parts.open ?? directly;
  }

  get waiting(): boolean {
    return this.#asked.length > 0;
  }

  join(host: SimHost): void {
    this.hosts = [...this.hosts, host];
  }

  /** Removes a process that has ended. Its open requests get no answer. */
  leave(host: SimHost): void {
    this.unknown += this.#asked.filter((asked) => asked.host === host).length;
    this.#asked = this.#asked.filter((asked) => asked.host !== host);
    this.hosts = this.hosts.filter((each) => each !== host);
  }

  /** Handles the output of `host` after its turn, and submits its answers to the checker. */
  listen(host: SimHost): void {
    const settled = this.#asked.filter((asked) => asked.host === host && this.#isSettled(asked));
    // This comes first, because canceling a call may run the host and call `listen` again.
    if (settled.length > 0) this.#asked = this.#asked.filter((asked) => !settled.includes(asked));
    for (const { call, answered, stream } of settled) {
      if (call.ended || (stream && call.sent.length > 0)) answered(call);
      else {
        call.cancel();
        this.unknown++;
      }
    }
  }

  #isSettled({ call, stream, untilMs }: PendingCall): boolean {
    return call.ended || (stream && call.sent.length > 0) || this.#parts.nowMs() >= untilMs;
  }

  /** Some clients want an answer only from a member that has a leader. */
  drawMetadata(): Metadata {
    return this.#parts.random.oneIn(4) ? askForLeader : nothing;
  }

  open(host: SimHost, path: string, metadata: Metadata): SimCall {
    return this.#open(host, `/etcdserverpb.${path}`, metadata);
  }

  /** Sends a write. `line` formats the answer as the model formats the outcome. */
  write<Q extends DescMessage, A extends DescMessage>(
    name: string,
    [schema, answers]: readonly [Q, A],
    request: MessageInitShape<Q>,
    line: (answer: MessageShape<A>) => string,
  ): void {
    const { checker } = this.#parts;
    const number = ++this.number;
    checker.asks(number);
    const answered = (call: SimCall) => {
      const answer = this.answerOf(call, answers);
      if (answer !== undefined) checker.answered(number, typeof answer === 'string' ? answer : line(answer));
    };
    this.ask(name, toBinary(schema, create(schema, request)), answered, { number });
  }

  ask(
    name: string,
    request: Uint8Array,
    answered: (call: SimCall) => void,
    { number = 0, host }: AskOptions = {},
  ): void {
    if (this.hosts.length === 0) return;
    const { random, nowMs, callsMax } = this.#parts;
    const asked = host ?? random.pick(this.hosts);
    const waiting = this.#asked.reduce((count, each) => count + Number(each.host === asked), 0);
    if (waiting >= callsMax && host === undefined && !random.oneIn(5)) return;
    const metadata = this.drawMetadata();
    const longTimeouts = !random.oneIn(5);
    const untilMs = nowMs() + (longTimeouts ? Number.POSITIVE_INFINITY : random.below(timeoutMs));
    const call = this.open(asked, name, metadata);
    this.#asked.push({ host: asked, call, answered, untilMs, stream: name === keepAlive });
    call.write(number === 0 ? request : concatBytes([request, numbered(number)]));
  }

  /** Returns the answer, or the refusal as text. Returns undefined if the outcome is unknown. */
  answerOf<A extends DescMessage>(call: SimCall, schema: A): MessageShape<A> | string | undefined {
    const { status } = call;
    if (status?.code === grpcCode.unavailable) {
      this.unknown++;
      return undefined;
    }
    this.answers++;
    return status?.code === grpcCode.ok ? fromBinary(schema, call.sent[0] ?? noBytes) : `refused: ${status?.text}`;
  }
}

/** Encodes the number of a request as a field that its message type does not have. */
function numbered(number: number): Uint8Array {
  const writer = new Writer(16);
  writer.varint(numberField * 8);
  writer.varint(number);
  return writer.copy();
}
