/** Decides which calls are traced. A client's sampling decision wins. Other calls are sampled at a fixed rate. */
import type { Bytes } from '../../base/bytes.js';
import type { Span, SpanHost } from './span.js';
import { parseTraceParent, type TraceContext, traceFlag } from './trace-context.js';

export interface TracerDeps extends Pick<SpanHost, 'nowMs' | 'ended'> {
  /** How many of a million calls are traced if their clients do not decide. */
  readonly samplesPerMillion: number;
  randomBytes(length: number): Bytes;
}

const traceIdBytes = 16;
const spanIdBytes = 8;

export class Tracer implements SpanHost {
  readonly #deps: TracerDeps;
  readonly #sampleRate: number;

  constructor(deps: TracerDeps) {
    this.#deps = deps;
    this.#sampleRate = deps.samplesPerMillion / 1_000_000;
  }

  /** The trace of a call with these values of `traceparent` and `tracestate`. Undefined if it is not traced. */
  contextOf(parent: string | undefined, state = ''): TraceContext | undefined {
    const remote = parent === undefined ? undefined : parseTraceParent(parent, state);
    if (remote === undefined) return this.#sampleNewTrace();
    return (remote.flags & traceFlag.sampled) === 0 ? undefined : remote;
  }

  /** Samples by trace id, so that all servers with the same rate choose the same traces. */
  #sampleNewTrace(): TraceContext | undefined {
    if (this.#sampleRate === 0) return undefined;
    const traceId = this.#deps.randomBytes(traceIdBytes);
    const randomBits = new DataView(traceId.buffer, traceId.byteOffset).getUint32(spanIdBytes) & 0x7fff_ffff;
    if (randomBits >= this.#sampleRate * 0x8000_0000) return undefined;
    return { traceId, parentId: undefined, flags: traceFlag.sampled, state: '' };
  }

  newId(): Bytes {
    return this.#deps.randomBytes(spanIdBytes);
  }

  nowMs(): number {
    return this.#deps.nowMs();
  }

  ended(span: Span): void {
    this.#deps.ended(span);
  }
}
