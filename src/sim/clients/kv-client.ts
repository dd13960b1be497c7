/** Reads and writes of keys. It formats answers as lines, which the checker compares with the outcomes of the model. */
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import {
  CompactionRequestSchema,
  CompactionResponseSchema,
  DeleteRangeRequestSchema,
  DeleteRangeResponseSchema,
  HashKVRequestSchema,
  HashKVResponseSchema,
  PutRequestSchema,
  PutResponseSchema,
  RangeRequestSchema,
  RangeResponseSchema,
  type ResponseHeader,
  type ResponseOp,
  TxnRequestSchema,
  TxnResponseSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { keyText } from '../../server/fixtures/key-text.js';
import { errors } from '../../wire/errors.js';
import { type Checker, rule } from '../checkers/checker.js';
import { answerLine, endOf, kvLine } from '../checkers/model.js';
import type { SimHost } from '../machine/host.js';
import type { SimCall } from './calls.js';
import type { Exchange } from './exchange.js';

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

  put(request: MessageInitShape<typeof PutRequestSchema>): void {
    this.#exchange.write('KV/Put', [PutRequestSchema, PutResponseSchema], request, (answer) => {
      const over = answer.prevKv === undefined ? '' : ` over ${kvLine(answer.prevKv)}`;
      return `put${over} ${at(answer)}`;
    });
  }

  delete(key: Uint8Array, rangeEnd: Uint8Array): void {
    const schemas = [DeleteRangeRequestSchema, DeleteRangeResponseSchema] as const;
    this.#exchange.write('KV/DeleteRange', schemas, { key, rangeEnd }, (answer) => {
      return `deleted ${answer.deleted} ${at(answer)}`;
    });
  }

  txn(request: MessageInitShape<typeof TxnRequestSchema>): void {
    this.#exchange.write('KV/Txn', [TxnRequestSchema, TxnResponseSchema], request, (answer) => {
      return `${answer.succeeded} [${answer.responses.map(opLine).join('; ')}] ${at(answer)}`;
    });
  }

  compact(revision: number, physical: boolean): void {
    const number = this.#exchange.number + 1;
    const schemas = [CompactionRequestSchema, CompactionResponseSchema] as const;
    this.#exchange.write('KV/Compact', schemas, { revision: BigInt(revision), physical }, (answer) => {
      if (!physical) return `compacted ${at(answer)}`;
      // A physical compaction answers with the revision at the time when it has finished.
      this.#checker.saw(revisionOf(answer), revision);
      const outcome = this.#checker.outcomeOf(number);
      return outcome.startsWith('compacted') ? outcome : 'compacted';
    });
  }

  range(asked: RangeAsked, host?: SimHost): void {
    const { key, rangeEnd, revision, limit, serializable } = asked;
    const floor = serializable ? 0 : this.#checker.floor;
    const request = { key, rangeEnd, revision: BigInt(revision), limit: BigInt(limit), serializable };
    const verify = (call: SimCall) => {
      const answer = this.#exchange.answerOf(call, RangeResponseSchema);
      if (typeof answer === 'string') this.#refusedRevision(revision, serializable, answer);
      else if (answer !== undefined) {
        this.#checker.saw(revisionOf(answer), floor);
        const keys = { key: keyText(key), end: endOf(rangeEnd), limit };
        this.#checker.read({ ...keys, revision: revision || revisionOf(answer) }, answerLine(answer));
      }
    };
    const bytes = toBinary(RangeRequestSchema, create(RangeRequestSchema, request));
    this.#exchange.ask('KV/Range', bytes, verify, { host });
  }

  #refusedRevision(revision: number, local: boolean, refusal: string): void {
    // A member that lags may refuse a revision as future although other members have already returned it.
    if (local && refusal.endsWith(errors.futureRevision.text)) return;
    if (refusal.endsWith(errors.notSupportedForLearner.text)) return;
    const { compacted } = this.#checker.model.store;
    const rightly = revision > 0 && revision < compacted && refusal.endsWith(errors.compacted.text);
    rule(rightly, () => `range at ${revision} of ${compacted}: ${refusal}`);
  }

  hash(revision: number): void {
    const request = create(HashKVRequestSchema, { revision: BigInt(revision) });
    this.#exchange.ask('Maintenance/HashKV', toBinary(HashKVRequestSchema, request), (call) => {
      const answer = this.#exchange.answerOf(call, HashKVResponseSchema);
      if (answer === undefined || typeof answer === 'string') return;
      this.#checker.saw(revisionOf(answer), 0);
      this.#checker.hash(Number(answer.hashRevision), Number(answer.compactRevision), answer.hash);
    });
  }
}

function opLine({ response }: ResponseOp): string {
  if (response.case === 'responseRange') return answerLine(response.value);
  if (response.case === 'responseDeleteRange') return `deleted ${response.value.deleted}`;
  return response.case === 'responsePut' ? 'put' : '';
}
