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
import { errors } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { Writer } from '../../wire/proto/writer.js';
import { type Checker, numberField, rule } from '../checkers/checker.js';
import type { Wait } from '../checkers/waits.js';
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
  /** Many clients give up within milliseconds, and send their write again. */
  readonly isImpatient?: boolean;
  /** Sets a timer. Without it, a client gives up only when its process next does something. */
  readonly after?: (ms: number, act: () => void) => void;
}

export interface AskOptions {
  /** The number that identifies a write. */
  readonly number?: number;
  /** The process to ask. Any serving process if undefined. */
  readonly host?: SimHost | undefined;
  readonly metadata?: Metadata;
  /** Called last, whether the call was answered or not. It is not called if no request was sent. */
  readonly ended?: (hasGivenUp: boolean) => void;
}

/** How far the process had come when it was asked. */
export interface Position {
  readonly applied: number;
  readonly revision: number;
}

export type Answered = (call: SimCall, asked: Position) => void;

export interface Write<Q extends DescMessage, A extends DescMessage> {
  readonly schemas: readonly [Q, A];
  readonly request: MessageInitShape<Q>;
  /** Formats the answer as the model formats the outcome. */
  line(answer: MessageShape<A>, number: number): string;
}

interface PendingCall {
  readonly host: SimHost;
  readonly call: SimCall;
  readonly name: string;
  readonly answered: () => void;
  readonly ended: AskOptions['ended'];
  readonly sinceMs: number;
  readonly untilMs: number;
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
  readonly #answersOf = new WeakMap<SimHost, number>();
  #asked: PendingCall[] = [];

  constructor(parts: ExchangeParts) {
    this.#parts = parts;
    this.#open = parts.open ?? directly;
  }

  get waiting(): boolean {
    return this.#asked.length > 0;
  }

  waits(): Wait[] {
    return this.#asked.map(({ name, sinceMs }) => ({ what: `a call of ${name}`, sinceMs }));
  }

  answersOf(host: SimHost): number {
    return this.#answersOf.get(host) ?? 0;
  }

  join(host: SimHost): void {
    this.hosts = [...this.hosts, host];
  }

  /** Removes a process that has ended. Its open requests get no answer. */
  leave(host: SimHost): void {
    const lost = this.#asked.filter((asked) => asked.host === host);
    this.unknown += lost.length;
    this.#asked = this.#asked.filter((asked) => asked.host !== host);
    this.hosts = this.hosts.filter((each) => each !== host);
    for (const { ended } of lost) ended?.(false);
  }

  /** Handles the output of `host` after its turn, and submits its answers to the checker. */
  listen(host: SimHost): void {
    const nowMs = this.#parts.nowMs();
    const settled = this.#asked.filter((asked) => asked.host === host && (isAnswered(asked) || nowMs >= asked.untilMs));
    // This comes first, because canceling a call may run the host and call `listen` again.
    if (settled.length > 0) this.#asked = this.#asked.filter((asked) => !settled.includes(asked));
    for (const asked of settled) {
      const givesUp = !isAnswered(asked);
      if (givesUp) {
        asked.call.cancel();
        this.unknown++;
      } else {
        this.#answersOf.set(host, this.answersOf(host) + 1);
        asked.answered();
      }
      asked.ended?.(givesUp);
    }
  }

  /** How long a client waits before it cancels its call. */
  drawTimeoutMs(): number {
    const { random, isImpatient } = this.#parts;
    if (isImpatient === true && random.oneIn(2)) return random.below(random.pick([5, 50, 1000]));
    return random.oneIn(5) ? random.below(timeoutMs) : Number.POSITIVE_INFINITY;
  }

  /** Some clients want an answer only from a member that has a leader. */
  drawMetadata(): Metadata {
    return this.#parts.random.oneIn(4) ? askForLeader : nothing;
  }

  /** `name` is a whole path, or one within `etcdserverpb`. */
  open(host: SimHost, name: string, metadata: Metadata): SimCall {
    return this.#open(host, name.startsWith('/') ? name : `/etcdserverpb.${name}`, metadata);
  }

  /** Sends a write, and checks its answer against the model's outcome. */
  write<Q extends DescMessage, A extends DescMessage>(
    name: string,
    write: Write<Q, A>,
    options: AskOptions = {},
  ): void {
    const { checker, isImpatient } = this.#parts;
    const [schema, answers] = write.schemas;
    const number = ++this.number;
    checker.asks(number);
    const answered = (call: SimCall) => {
      const answer = this.answerOf(call, answers);
      if (answer !== undefined)
        checker.answered(number, typeof answer === 'string' ? answer : write.line(answer, number));
    };
    // A grant that is sent twice could bring a lease back that has ended.
    const repeat = (hasGivenUp: boolean) => hasGivenUp && name.startsWith('KV/') && this.write(name, write);
    const request = toBinary(schema, create(schema, write.request));
    this.ask(name, request, answered, { ...(isImpatient && { ended: repeat }), ...options, number });
  }

  /** Returns the call, unless the client has too many open or no process serves. */
  ask(name: string, request: Uint8Array, answered: Answered, options: AskOptions = {}): SimCall | undefined {
    if (this.hosts.length === 0) return undefined;
    const { random, nowMs, callsMax, checker, after } = this.#parts;
    const { number = 0, host = random.pick(this.hosts), metadata = this.drawMetadata(), ended } = options;
    const waiting = this.#asked.reduce((count, each) => count + Number(each.host === host), 0);
    if (waiting >= callsMax && options.host === undefined && !random.oneIn(5)) return undefined;
    const position = { applied: host.assembled.member.applied, revision: checker.revisionOn(host) };
    const times = { sinceMs: nowMs(), untilMs: nowMs() + this.drawTimeoutMs() };
    const call = this.open(host, name, metadata);
    this.#asked.push({ host, call, name, answered: () => answered(call, position), ended, ...times });
    if (Number.isFinite(times.untilMs)) after?.(times.untilMs - times.sinceMs, () => call.ended || this.listen(host));
    if (number !== 0) checker.opened(number, host, call);
    // Opening the call lets the process run, and it may have ended then.
    if (!this.hosts.includes(host)) this.leave(host);
    call.write(number === 0 ? request : concatBytes([request, numbered(number)]));
    return call;
  }

  /** Returns the answer, or the refusal as text. Returns undefined if the outcome is unknown. */
  answerOf<A extends DescMessage>(call: SimCall, schema: A): MessageShape<A> | string | undefined {
    const { status } = call;
    checkIdentified(call);
    if (status?.code === grpcCode.unavailable) {
      this.unknown++;
      return undefined;
    }
    this.answers++;
    return status?.code === grpcCode.ok ? fromBinary(schema, call.sent[0] ?? noBytes) : `refused: ${status?.text}`;
  }
}

/** Of the stream of renewals, only the first answer matters. */
const isAnswered = ({ call, name }: PendingCall): boolean => call.ended || (name === keepAlive && call.sent.length > 0);

/** Authentication is turned on only where all clients have a certificate. So the user of every call is known. */
export function checkIdentified({ status }: SimCall): void {
  rule(status?.text !== errors.userEmpty.text, () => 'a client with a certificate is refused as having no user');
}

/** Encodes the number of a request as a field that its message type does not have. */
function numbered(number: number): Uint8Array {
  const writer = new Writer(16);
  writer.varint(numberField * 8);
  writer.varint(number);
  return writer.copy();
}
