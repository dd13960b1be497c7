/** Reads and writes of keys. Responses are formatted as lines, which the checker compares with the model. */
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
import { assert, type Checker } from '../checkers/checker.js';
import { endOf, kvLine, responseLine } from '../checkers/model.js';
import type { SimHost } from '../machine/host.js';
import type { Exchange, OnResponse, SendOptions } from './exchange.js';

type Header = { readonly header?: ResponseHeader | undefined };
export const revisionOf = ({ header }: Header) => Number(header?.revision ?? 0n);
/** Formats the revision of a response: `@5`. */
export const revisionSuffix = (reply: Header) => `@${revisionOf(reply)}`;

export interface RangeSpec {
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

  put(request: MessageInitShape<typeof PutRequestSchema>, options?: SendOptions): void {
    const format = (reply: PutResponse) =>
      `put${reply.prevKv === undefined ? '' : ` over ${kvLine(reply.prevKv)}`} ${revisionSuffix(reply)}`;
    this.#exchange.write('KV/Put', { schemas: [PutRequestSchema, PutResponseSchema], request, format }, options);
  }

  delete(key: Uint8Array, rangeEnd: Uint8Array, options?: SendOptions): void {
    const schemas = [DeleteRangeRequestSchema, DeleteRangeResponseSchema] as const;
    const format = (reply: DeleteRangeResponse) => `deleted ${reply.deleted} ${revisionSuffix(reply)}`;
    this.#exchange.write('KV/DeleteRange', { schemas, request: { key, rangeEnd }, format }, options);
  }

  txn(request: MessageInitShape<typeof TxnRequestSchema>, options?: SendOptions): void {
    const format = (reply: TxnResponse) =>
      `${reply.succeeded} [${reply.responses.map(opLine).join('; ')}] ${revisionSuffix(reply)}`;
    this.#exchange.write('KV/Txn', { schemas: [TxnRequestSchema, TxnResponseSchema], request, format }, options);
  }

  compact(revision: number, physical: boolean): void {
    this.#exchange.write('KV/Compact', {
      schemas: [CompactionRequestSchema, CompactionResponseSchema],
      request: { revision: BigInt(revision), physical },
      format: (reply, number) => {
        if (!physical) return `compacted ${revisionSuffix(reply)}`;
        // A physical compaction responds with the revision at the time when it has finished.
        this.#checker.checkRevision(revisionOf(reply), revision);
        const outcome = this.#checker.outcomeOf(number);
        return outcome.startsWith('compacted') ? outcome : 'compacted';
      },
    });
  }

  range(spec: RangeSpec, host?: SimHost, ended?: () => void): void {
    const { key, rangeEnd, revision, limit, serializable } = spec;
    const revisionMin = serializable ? 0 : this.#checker.revisionMin;
    const request = { key, rangeEnd, revision: BigInt(revision), limit: BigInt(limit), serializable };
    const verify: OnResponse = (call, position) => {
      const reply = this.#exchange.responseOf(call, RangeResponseSchema);
      if (typeof reply === 'string') this.checkReadError(revision, serializable, reply);
      else if (reply !== undefined) {
        this.#checker.checkRevision(revisionOf(reply), Math.max(revisionMin, position.revision));
        const keys = { key: keyText(key), end: endOf(rangeEnd), limit };
        this.#checker.checkRange({ ...keys, revision: revision || revisionOf(reply) }, responseLine(reply));
      }
    };
    const bytes = toBinary(RangeRequestSchema, create(RangeRequestSchema, request));
    this.#exchange.send('KV/Range', bytes, verify, { host, ...(ended && { ended }) });
  }

  /** Checks that a range at `revision` was rejected for a legitimate reason. */
  checkReadError(revision: number, isSerializable: boolean, error: string): void {
    // A member that lags may reject a revision as future although other members have already returned it.
    if (isSerializable && error.endsWith(errors.futureRevision.text)) return;
    if (error.endsWith(errors.notSupportedForLearner.text)) return;
    // Users or roles changed during the read.
    if (error.endsWith(errors.authOldRevision.text) && this.#checker.model.auth.wasEnabled) return;
    const { compacted } = this.#checker.model.store;
    const isExpected = revision > 0 && revision < compacted && error.endsWith(errors.compacted.text);
    assert(isExpected, () => `range at ${revision} of ${compacted}: ${error}`);
  }

  hash(revision: number): void {
    const request = create(HashKVRequestSchema, { revision: BigInt(revision) });
    this.#exchange.send('Maintenance/HashKV', toBinary(HashKVRequestSchema, request), (call, position) => {
      const reply = this.#exchange.responseOf(call, HashKVResponseSchema);
      if (reply === undefined || typeof reply === 'string') return;
      this.#checker.checkRevision(revisionOf(reply), position.revision);
      this.#checker.checkHash(Number(reply.hashRevision), Number(reply.compactRevision), reply.hash);
    });
  }
}

function opLine({ response }: ResponseOp): string {
  if (response.case === 'responseRange') return responseLine(response.value);
  if (response.case === 'responseDeleteRange') return `deleted ${response.value.deleted}`;
  return response.case === 'responsePut' ? 'put' : '';
}
