/** Typed calls over a simulated connection, and what their responses must contain according to the model. */
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import { type Bytes, concatBytes, text } from '../../base/bytes.js';
import type { KeyValue } from '../../gen/mvccpb/kv_pb.js';
import type { Fact } from '../../server/fixtures/naive-store.js';
import { CallHead, type ClientCall, type ClientEvents } from '../../wire/grpc/client.js';
import { assert, type Checker } from '../checkers/checker.js';

export interface Ending {
  readonly call: ClientCall;
  readonly code: number;
  readonly text: string;
}

const heads = new Map<string, CallHead>();

/** `method` is, for example, `KV/Put`. */
export function headOf(method: string): CallHead {
  const head = heads.get(method) ?? new CallHead(`/etcdserverpb.${method}`, 'member');
  heads.set(method, head);
  return head;
}

export const encode = <Schema extends DescMessage>(schema: Schema, init: MessageInitShape<Schema>): Bytes =>
  toBinary(schema, create(schema, init));

/** With `readsParts`, the client opens its window as it reads. Otherwise it does so for a whole message, as Go does. */
export function eventsOf<Schema extends DescMessage>(
  schema: Schema,
  readsParts: boolean,
  listener: { message(message: MessageShape<Schema>): void; ended(ending: Ending): void },
): ClientEvents {
  const parts: Bytes[] = [];
  const deliver = (bytes: Bytes) => {
    let message: MessageShape<Schema> | undefined;
    try {
      message = fromBinary(schema, bytes);
    } catch (cause) {
      assert(false, () => `exact: a ${schema.name} cannot be decoded: ${cause}`);
    }
    listener.message(message as MessageShape<Schema>);
  };
  const part: ClientEvents['part'] = (call, bytes, start, end) => {
    parts.push(bytes.slice(start, end));
    if (call.partBytesLeft === 0) deliver(concatBytes(parts.splice(0)));
  };
  return {
    message: (_call, bytes, start, end) => deliver(bytes.slice(start, end)),
    ended: (call, code, text) => listener.ended({ call, code, text }),
    ...(readsParts && { part }),
  };
}

/** The keys of a range at `revision`, even if that has been compacted since. */
export function keysAt(checker: Checker, key: string, end: string | undefined, revision: number): Fact[] {
  const newest = new Map(checker.events(key, end, 0, revision).map((fact) => [fact.key, fact]));
  return [...newest.values()].filter(({ value }) => value !== undefined).sort((a, b) => (a.key < b.key ? -1 : 1));
}

export function checkKv(what: string, kv: KeyValue | undefined, fact: Fact | undefined): void {
  const found = kv && `${text(kv.key)} ${kv.createRevision}/${kv.modRevision}/${kv.version}`;
  const wanted = fact && `${fact.key} ${fact.create}/${fact.main}/${fact.version}`;
  assert(found === wanted, () => `exact: ${what} has ${found}, wanted ${wanted}`);
  assert(
    kv === undefined || text(kv.value) === (fact?.value ?? ''),
    () => `exact: ${what} has a wrong value: ${found}`,
  );
}

export function checkKvs(what: string, kvs: readonly KeyValue[], facts: readonly Fact[]): void {
  for (let at = 0; at < Math.max(kvs.length, facts.length); at++) checkKv(what, kvs[at], facts[at]);
}
