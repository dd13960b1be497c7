/** A client's reads, writes and renewals. It checks each response, and whether the contract allows each error. */
import type { DescMessage, MessageShape } from '@bufbuild/protobuf';
import { type Bytes, text as textOf, utf8 } from '../../base/bytes.js';
import * as rpc from '../../gen/etcdserverpb/rpc_pb.js';
import { errors } from '../../wire/errors.js';
import type { ClientCall } from '../../wire/grpc/client.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { assert } from '../checkers/checker.js';
import { checkKv, checkKvs, type Ending, encode, eventsOf, headOf, keysAt } from './calls.js';
import type { SimConnection } from './connection.js';
import type { Scene } from './scene.js';

export const leaseId = 7n;
/** The keys of further leases. Unlike a range, a list of them is built in full, and so it needs a lane. */
export const listedLeases = [200, 500, 2000].map((keyBytes, at) => ({
  id: leaseId + 1n + BigInt(at),
  keys: Array.from({ length: 12 * (at + 1) }, (_, key) => `leased/${at}/${key}/`.padEnd(keyBytes, 'k')),
}));
/** A small call needs a few round trips and a write to the disk. */
const smallCallMsMax = 500;
const valueSizes = [10, 200, 300, 2000, 7000, 9000, 20_000, 40_000, 90_000];
const keyCount = 24;
export const keyOf = (at: number): string => `big/${String(at).padStart(2, '0')}`;
export const drawKey = ({ random }: Scene): string => keyOf(random.below(keyCount));

/** It does not repeat, so that bytes at a wrong offset are noticed. */
const corpus = Array.from({ length: 40_000 }, (_, at) => at.toString(36).padStart(3, '.')).join('');

interface Request<Schema extends DescMessage> {
  readonly method: string;
  readonly bytes: Bytes;
  readonly response: Schema;
  readonly isSmall?: boolean;
  /** The revision that a read names. */
  readonly revision?: number;
  /** A value that only this call writes. */
  readonly written?: string;
  readonly isWrite?: boolean;
  check(responses: MessageShape<Schema>[]): void;
}

const revisionOf = (response: { header?: rpc.ResponseHeader | undefined } | undefined) =>
  Number(response?.header?.revision);

export class KvUser {
  readonly calls = new Set<ClientCall>();

  constructor(
    readonly connection: SimConnection,
    readonly scene: Scene,
    /** The client holds so little that even a full pool must serve it. */
    readonly isModest = false,
  ) {}

  #value(length: number): string {
    const { random } = this.scene;
    const from = random.below(corpus.length - length);
    return `${random.uint32()}:${random.uint32()}:${corpus.slice(from, from + length)}`;
  }

  #span(): { readonly key: string; readonly end: string | undefined } {
    const { random } = this.scene;
    const first = random.below(keyCount);
    return { key: keyOf(first), end: random.oneIn(3) ? undefined : keyOf(first + random.pick([2, 4, keyCount])) };
  }

  put(key = drawKey(this.scene), length = this.scene.random.pick(valueSizes)): void {
    const { checker, random } = this.scene;
    const [written, prevKv] = [this.#value(length), random.oneIn(3)];
    this.#start({
      method: 'KV/Put',
      bytes: encode(rpc.PutRequestSchema, { key: utf8(key), value: utf8(written), prevKv }),
      response: rpc.PutResponseSchema,
      isSmall: key.startsWith('small'),
      isWrite: true,
      written,
      check: ([response]) => {
        const revision = revisionOf(response);
        assert(keysAt(checker, key, undefined, revision)[0]?.value === written, () => `exact: ${key} was stored wrong`);
        checkKv('a put', response?.prevKv, prevKv ? keysAt(checker, key, undefined, revision - 1)[0] : undefined);
      },
    });
  }

  range({ key, end } = this.#span()): void {
    const { checker, random } = this.scene;
    const isSmall = key.startsWith('small');
    const revision = !isSmall && random.oneIn(4) ? Math.max(1, checker.revision - 5 - random.below(20)) : 0;
    const init = {
      key: utf8(key),
      rangeEnd: utf8(end ?? ''),
      revision: BigInt(revision),
      serializable: random.oneIn(3),
    };
    const request = { bytes: encode(rpc.RangeRequestSchema, init), isSmall, revision };
    const check = (parts: (rpc.RangeResponse | undefined)[]) => {
      const facts = keysAt(checker, key, end, revision || revisionOf(parts.at(-1)));
      checkKvs(
        'a range',
        parts.flatMap((part) => part?.kvs ?? []),
        facts,
      );
      assert(Number(parts.at(-1)?.count) === facts.length, () => `exact: a range does not count ${facts.length} keys`);
    };
    if (isSmall || random.oneIn(2))
      this.#start({ ...request, method: 'KV/Range', response: rpc.RangeResponseSchema, check });
    else
      this.#start({
        ...request,
        method: 'KV/RangeStream',
        response: rpc.RangeStreamResponseSchema,
        check: (chunks) => check(chunks.map(({ rangeResponse }) => rangeResponse)),
      });
  }

  /** Reads some ranges, and then perhaps writes two keys. */
  txn(): void {
    const { checker, random } = this.scene;
    const spans = Array.from({ length: 1 + random.below(3) }, () => this.#span());
    const first = random.below(keyCount - 1);
    const keys = random.oneIn(2) ? [keyOf(first), keyOf(first + 1)] : [];
    const values = keys.map(() => this.#value(random.pick(valueSizes) >> 1));
    const reads = spans.map(({ key, end }) => ({ key: utf8(key), rangeEnd: utf8(end ?? '') }));
    const puts = keys.map((key, at) => ({ key: utf8(key), value: utf8(values[at] as string) }));
    const success = [
      ...reads.map((value) => ({ request: { case: 'requestRange' as const, value } })),
      ...puts.map((value) => ({ request: { case: 'requestPut' as const, value } })),
    ];
    this.#start({
      method: 'KV/Txn',
      bytes: encode(rpc.TxnRequestSchema, { success }),
      response: rpc.TxnResponseSchema,
      ...(values[0] !== undefined && { isWrite: true, written: values[0] }),
      check: ([response]) => {
        const revision = revisionOf(response) - (keys.length > 0 ? 1 : 0);
        spans.forEach(({ key, end }, at) => {
          const result = response?.responses[at]?.response;
          const kvs = result?.case === 'responseRange' ? result.value.kvs : [];
          checkKvs('a transaction', kvs, keysAt(checker, key, end, revision));
        });
      },
    });
  }

  delete(): void {
    const { key, end } = this.#span();
    this.#start({
      method: 'KV/DeleteRange',
      bytes: encode(rpc.DeleteRangeRequestSchema, { key: utf8(key), rangeEnd: utf8(end ?? ''), prevKv: true }),
      response: rpc.DeleteRangeResponseSchema,
      isWrite: true,
      check: ([response]) => {
        const revision = revisionOf(response) - (response?.deleted === 0n ? 0 : 1);
        checkKvs('a deletion', response?.prevKvs ?? [], keysAt(this.scene.checker, key, end, revision));
      },
    });
  }

  listLease(): void {
    const { id, keys } = this.scene.random.pick(listedLeases);
    this.#start({
      method: 'Lease/LeaseTimeToLive',
      bytes: encode(rpc.LeaseTimeToLiveRequestSchema, { ID: id, keys: true }),
      response: rpc.LeaseTimeToLiveResponseSchema,
      check([response]) {
        const found = response?.keys.map((key) => textOf(key)).sort();
        assert(found?.join() === keys.toSorted().join(), () => `exact: lease ${id} lists the wrong keys`);
      },
    });
  }

  small(): void {
    const kind = this.scene.random.below(3);
    if (kind === 0) this.put('small', 20);
    else if (kind === 1) this.range({ key: 'small', end: undefined });
    else this.renew();
  }

  renew(): void {
    this.#start({
      method: 'Lease/LeaseKeepAlive',
      bytes: encode(rpc.LeaseKeepAliveRequestSchema, { ID: leaseId }),
      response: rpc.LeaseKeepAliveResponseSchema,
      isSmall: true,
      check: ([response]) => assert(Number(response?.TTL) > 0, () => 'exact: the lease was not renewed'),
    });
  }

  #start<Schema extends DescMessage>(request: Request<Schema>): void {
    const { connection, scene } = this;
    const { schedule, random, checker, totals } = scene;
    const [startedMs, revisionMin] = [schedule.nowMs, checker.revision];
    const responses: MessageShape<Schema>[] = [];
    const ended = (ending: Ending) => {
      this.calls.delete(ending.call);
      if (connection.isClosed || ending.text === 'context canceled') return;
      const isDisrupted = scene.disruptedUntilMs > startedMs;
      if (ending.code === grpcCode.ok) {
        totals.responses++;
        request.check(responses);
      } else if (!isDisrupted) this.#checkError(request, ending, request.revision || revisionMin - 5);
      if (request.isSmall !== true || isDisrupted || !connection.isFast || ending.call.state === 'stalled') return;
      const tookMs = schedule.nowMs - startedMs;
      assert(tookMs <= smallCallMsMax, () => `small: a small ${request.method} took ${tookMs} ms`);
      assert(ending.code === grpcCode.ok || !this.isModest, () => `small: ${request.method} failed: ${ending.text}`);
      totals.smallCalls++;
    };
    const events = eventsOf(request.response, random.oneIn(2), { message: (each) => responses.push(each), ended });
    const call = connection.client.call(headOf(request.method), request.bytes, events);
    if (connection.frozenSinceMs !== undefined) call.state = 'stalled';
    if (!call.ended) this.calls.add(call);
  }

  #checkError(
    { method, isWrite, written }: Request<DescMessage>,
    { call, code, text }: Ending,
    revision: number,
  ): void {
    const { checker, totals, finalChecks } = this.scene;
    const { connection } = this;
    const expectApplied = (isApplied: boolean) =>
      finalChecks.push(() =>
        assert(
          written === undefined || checker.model.store.history.some(({ value }) => value === written) === isApplied,
          () => `refusal: a ${method} that was ${isApplied ? 'not ' : ''}applied failed with: ${text}`,
        ),
      );
    const mayBeCompacted = revision < checker.model.store.compacted;
    const isRefusal = call.refused || text === errors.transitFull.text;
    const isReset = isRefusal || code === grpcCode.canceled;
    if (isRefusal) {
      totals.refusals++;
      expectApplied(false);
    }
    if (isWrite === true && text === errors.responseExceedsMemory.text) {
      totals.appliedWithoutResponse++;
      expectApplied(true);
    } else if (isReset && call.hasHeaders && call.trailers !== call.headers)
      assert(
        connection.hasStalled || mayBeCompacted,
        () => `cutOff: a ${method} ended although its client read: ${text}`,
      );
    else {
      const isCompacted = mayBeCompacted && text === errors.compacted.text;
      const isExpected =
        isRefusal || isCompacted || (connection.hasStalled && (isReset || !connection.client.http2.open));
      assert(
        isExpected || text === errors.futureRevision.text,
        () => `refusal: a ${method} failed with ${code}: ${text}`,
      );
    }
  }
}
