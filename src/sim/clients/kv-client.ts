/** Reads and writes of keys. It formats answers as lines, which the checker compares with the outcomes of the model. */
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import {
  CompactionRequestSchema,
  CompactionResponseSchema,
  DeleteRangeRequestSchema,
  type DeleteRangeResponse,
  DeleteRangeResponseSchema,
  HashKVRequestSchema,
  HashKVResponseSchema,
  PutRequestSchema,
  type PutResponse,
  PutResponseSchema,
  RangeRequestSchema,
  RangeResponseSchema,
  type ResponseHeader,
  type ResponseOp,
  TxnRequestSchema,
  type TxnResponse,
  TxnResponseSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { keyText } from '../../server/fixtures/key-text.js';
import { errors } from '../../wire/errors.js';
import { type Checker, rule } from '../checkers/checker.js';
import { answerLine, endOf, kvLine } from '../checkers/model.js';
import type { SimHost } from '../machine/host.js';
import type { Answered, AskOptions, Exchange } from './exchange.js';

type Header = { readonly header?: ResponseHeader | undefined };
export const revisionOf = ({ header }: Header) => Number(header?.revision ?? 0n);
/** Formats the revision of an answer: `@5`. */
export const at = (answer: Header) => `@${revisionOf(answer)}`;

export interface RangeAsked {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** 0: the newest revision. */
  readonly revision: number;
  readonly limit: number;
  readonly serializable: boolean;
}

export class KvClient {
  readonly #exchange: Exchange;
  readonly #checker: Checker;

  constructor(exchange: Exchange, checker: Checker) {
    this.#exchange = exchange;
    this.#checker = checker;
  }

  put(request: MessageInitShape<typeof PutRequestSchema>, options?: AskOptions): void {
    const line = (answer: PutResponse) =>
      `put${answer.prevKv === undefined ? '' : ` over ${kvLine(answer.prevKv)}`} ${at(answer)}`;
    this.#exchange.write('KV/Put', { schemas: [PutRequestSchema, PutResponseSchema], request, line }, options);
  }

  delete(key: Uint8Array, rangeEnd: Uint8Array, options?: AskOptions): void {
    const schemas = [DeleteRangeRequestSchema, DeleteRangeResponseSchema] as const;
    const line = (answer: DeleteRangeResponse) => `deleted ${answer.deleted} ${at(answer)}`;
    this.#exchange.write('KV/DeleteRange', { schemas, request: { key, rangeEnd }, line }, options);
  }

  txn(request: MessageInitShape<typeof TxnRequestSchema>, options?: AskOptions): void {
    const line = (answer: TxnResponse) =>
      `${answer.succeeded} [${answer.responses.map(opLine).join('; ')}] ${at(answer)}`;
    this.#exchange.write('KV/Txn', { schemas: [TxnRequestSchema, TxnResponseSchema], request, line }, options);
  }

  compact(revision: number, physical: boolean): void {
    this.#exchange.write('KV/Compact', {
      schemas: [CompactionRequestSchema, CompactionResponseSchema],
      request: { revision: BigInt(revision), physical },
      line: (answer, number) => {
        if (!physical) return `compacted ${at(answer)}`;
        // A physical compaction answers with the revision at the time when it has finished.
        this.#checker.saw(revisionOf(answer), revision);
        const outcome = this.#checker.outcomeOf(number);
        return outcome.startsWith('compacted') ? outcome : 'compacted';
      },
    });
  }

  range(asked: RangeAsked, host?: SimHost, ended?: () => void): void {
    const { key, rangeEnd, revision, limit, serializable } = asked;
    const floor = serializable ? 0 : this.#checker.floor;
    const request = { key, rangeEnd, revision: BigInt(revision), limit: BigInt(limit), serializable };
    const verify: Answered = (call, position) => {
      const answer = this.#exchange.answerOf(call, RangeResponseSchema);
      if (typeof answer === 'string') this.checkRefusal(revision, serializable, answer);
      else if (answer !== undefined) {
        this.#checker.saw(revisionOf(answer), Math.max(floor, position.revision));
        const keys = { key: keyText(key), end: endOf(rangeEnd), limit };
        this.#checker.read({ ...keys, revision: revision || revisionOf(answer) }, answerLine(answer));
      }
    };
    const bytes = toBinary(RangeRequestSchema, create(RangeRequestSchema, request));
    this.#exchange.ask('KV/Range', bytes, verify, { host, ...(ended && { ended }) });
  }

  /** Checks why a range at `revision` was refused. `local`: it was serializable. */
  checkRefusal(revision: number, local: boolean, refusal: string): void {
    // A member that lags may refuse a revision as future although other members have already returned it.
    if (local && refusal.endsWith(errors.futureRevision.text)) return;
    if (refusal.endsWith(errors.notSupportedForLearner.text)) return;
    // Users or roles have changed while it ran.
    if (refusal.endsWith(errors.authOldRevision.text) && this.#checker.model.auth.wasEnabled) return;
    const { compacted } = this.#checker.model.store;
    const rightly = revision > 0 && revision < compacted && refusal.endsWith(errors.compacted.text);
    rule(rightly, () => `range at ${revision} of ${compacted}: ${refusal}`);
  }

  hash(revision: number): void {
    const request = create(HashKVRequestSchema, { revision: BigInt(revision) });
    this.#exchange.ask('Maintenance/HashKV', toBinary(HashKVRequestSchema, request), (call, asked) => {
      const answer = this.#exchange.answerOf(call, HashKVResponseSchema);
      if (answer === undefined || typeof answer === 'string') return;
      this.#checker.saw(revisionOf(answer), asked.revision);
      this.#checker.hash(Number(answer.hashRevision), Number(answer.compactRevision), answer.hash);
    });
  }
}

function opLine({ response }: ResponseOp): string {
  if (response.case === 'responseRange') return answerLine(response.value);
  if (response.case === 'responseDeleteRange') return `deleted ${response.value.deleted}`;
  return response.case === 'responsePut' ? 'put' : '';
}
