// @ts-check
/** The messages of clients, servers and peers: protobuf, the streams that carry raft's messages, and peers' JSON. */
import { equal, ok } from 'node:assert/strict';
import { toBinary } from '@bufbuild/protobuf';
import { kindOf } from '../../../../dist/apply/request-table.js';
import { entryText } from '../../../../dist/apply/request-text.js';
import { concatBytes, text, utf8 } from '../../../../dist/base/bytes.js';
import { jsonText, parseJson } from '../../../../dist/base/text/json.js';
import { memberJson, membersOfJson } from '../../../../dist/cluster/member.js';
import * as api from '../../../../dist/gen/api.js';
import { InternalRaftRequestSchema } from '../../../../dist/gen/etcdserverpb/raft_internal_pb.js';
import * as rpc from '../../../../dist/gen/etcdserverpb/rpc_pb.js';
import { KeyValueSchema } from '../../../../dist/gen/mvccpb/kv_pb.js';
import { validateMessage } from '../../../../dist/member/peers/incoming.js';
import { randomMessage } from '../../../../dist/server/fixtures/random-message.js';
import { scramble } from '../../../../dist/server/fixtures/scramble.js';
import { decodeGenerated } from '../../../../dist/wire/messages/generated.js';
import { decodeHashKvResponse, encodeHashKvResponse } from '../../../../dist/wire/messages/hash-kv-json.js';
import { KeyValue } from '../../../../dist/wire/messages/key-value.js';
import * as kv from '../../../../dist/wire/messages/kv-requests.js';
import { LeaseKeepAliveRequest } from '../../../../dist/wire/messages/lease-keep-alive.js';
import { readInternalTimeToLive, writeInternalTimeToLive } from '../../../../dist/wire/messages/lease-time-to-live.js';
import { InternalRaftRequest } from '../../../../dist/wire/messages/raft-request.js';
import { TxnRequest } from '../../../../dist/wire/messages/txn-request.js';
import { decodeV2Request, defaultV2Request, writeV2Request } from '../../../../dist/wire/messages/v2-request.js';
import { WatchRequest } from '../../../../dist/wire/messages/watch-request.js';
import { AppendDecoder, AppendEncoder } from '../../../../dist/wire/peer/append-stream.js';
import { MessageDecoder, MessageEncoder } from '../../../../dist/wire/peer/message-stream.js';
import { SnapshotPostReader } from '../../../../dist/wire/peer/snapshot-post.js';
import { isValidMessage } from '../../../../dist/wire/peer/validate.js';
import { decode, encode, Undecodable } from '../../../../dist/wire/proto/table-codec.js';
import { decodeMessage, isKnownEntry, writeMessage } from '../../../../dist/wire/raftpb/codec.js';
import * as changes from '../../../../dist/wire/raftpb/codec-conf-change.js';
import { messageType } from '../../../../dist/wire/raftpb/types.js';
import { jsonTokens } from '../mutate.js';
import { anyOf, plainJson, same, sameInChunks, some, written } from '../oracles.js';

/** @import { DescField, DescMessage } from '@bufbuild/protobuf' */
/** @import { Bytes } from '../../../../dist/base/bytes.js' */
/** @import { Random } from '../../../../dist/base/random.js' */
/** @import { StreamDecoder, StreamEncoder } from '../../../../dist/wire/peer/message-stream.js' */
/** @import { Message } from '../../../../dist/wire/raftpb/types.js' */
/** @import { Target } from '../engine.js' */

/**
 * A short message, sometimes in an unusual encoding.
 *
 * @type {(random: Random, schema: DescMessage) => Bytes}
 */
function encodedMessage(random, schema) {
  for (;;) {
    const bytes = toBinary(schema, randomMessage(random, schema));
    if (bytes.length < 100) return random.oneIn(3) ? scramble(random, bytes, {}) : bytes;
  }
}

/** Hot codecs keep revisions as safe integers, and clamp others. */
const clamped = (/** @type {bigint} */ value) => Math.max(-(2 ** 53 - 1), Math.min(2 ** 53 - 1, Number(value)));
/** @type {Record<string, string>} The names of hot fields and of the kinds of a oneof, where they differ. */
const hotNames = {
  ...{ ID: 'id', requestRange: 'range', requestPut: 'put', requestDeleteRange: 'deleteRange', requestTxn: 'txn' },
  ...{ createRequest: 'create', cancelRequest: 'cancel', progressRequest: 'progress' },
};

/** @type {(schema: DescMessage, hot: any, generated: any) => void} */
function sameMessage(schema, hot, generated) {
  for (const field of schema.fields) {
    const { localName: name, oneof } = field;
    if (name === 'filters')
      same([hot.noPut, hot.noDelete], [generated.filters.includes(0), generated.filters.includes(1)]);
    // Deletions and comparisons with a pattern are rejected before they are decoded.
    else if (name === 'glob')
      sameField(field, 'glob' in hot ? (hot.glob ?? new Uint8Array()) : generated.glob, generated.glob);
    else if (oneof === undefined) sameField(field, hot[hotNames[name] ?? name], generated[name]);
    else {
      const { case: kind, value } = generated[oneof.localName];
      const union = hot.union ?? hot;
      const isSet = schema === rpc.CompareSchema ? hot.operand === field.number : union.kind === hotNames[name];
      equal(isSet, kind === name, `${name} is the field of its oneof`);
      if (isSet) sameField(field, field.message === undefined ? (hot[name] ?? hot.number) : union, value);
    }
  }
}

/** @type {(field: DescField, hot: any, generated: any) => void} */
function sameField({ message, fieldKind }, hot, generated) {
  if (message === undefined)
    same(hot, typeof generated === 'bigint' && typeof hot === 'number' ? clamped(generated) : generated);
  else if (fieldKind !== 'list') sameMessage(message, hot, generated);
  else {
    equal(hot.length, generated.length);
    for (const [i, each] of generated.entries()) sameMessage(message, hot[i], each);
  }
}

/** These would decode as more of a message, so that a read beyond its end is noticed. */
const edge = new Uint8Array(4).fill(0x08);

/**
 * A hot codec agrees with the generated one.
 *
 * @type {(schema: DescMessage, hot: { decode(bytes: Bytes, start: number, end: number): number }) => Target}
 */
const hotCodec = (schema, hot) => ({
  valid: (random) => encodedMessage(random, schema),
  parse(input) {
    const failure = hot.decode(concatBytes([edge, input, edge]), edge.length, edge.length + input.length);
    const generated = decodeGenerated(schema, input, 0, input.length);
    equal(failure === 0, generated.ok, 'both codecs accept the message, or neither');
    if (generated.ok) sameMessage(schema, hot, generated.message);
    return generated.ok;
  },
});

/**
 * What was decoded decodes to the same when it is encoded again.
 *
 * @template Value
 * @param {Target['valid']} valid
 * @param {(bytes: Bytes, start: number, end: number) => Value | number | undefined} read
 * @param {(value: Value) => Bytes} write
 * @returns {Target}
 */
const roundTrip = (valid, read, write) => ({
  valid,
  parse(input) {
    const value = read(input, 0, input.length);
    if (value === undefined || typeof value === 'number') return false;
    const again = write(value);
    same(read(again, 0, again.length), value);
    return true;
  },
});

/** @type {(schema: DescMessage, table: Parameters<typeof decode<any>>[0]) => Target} */
const response = (schema, table) =>
  roundTrip(
    (random) => encodedMessage(random, schema),
    (bytes) => decode(table, bytes),
    (message) => encode(table, message),
  );

const [local, remote] = /** @type {[Message['to'], Message['to']]} */ ([1n, 2n ** 63n]);
const put = () => Uint8Array.of(0x22, 3, 0x0a, 1, 97);

/** @type {(random: Random, fields?: Partial<Message>) => Message} */
function raftMessage(random, fields) {
  const type =
    fields?.type ?? random.pick([messageType.app, messageType.prop, messageType.snap, messageType.heartbeat]);
  const index = fields?.index ?? random.pick([0, 200, 2 ** 40]);
  const confState = { voters: [local, remote], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  /** @type {Message['entries']} */
  const entries = some(random, 2, (i) => ({ type: 0, term: 2, index: index + 1 + i, data: put() }));
  return {
    ...{ type, to: local, from: remote, term: 2, logTerm: 2, index, commit: index, vote: /** @type {any} */ (0n) },
    entries: type === messageType.app || type === messageType.prop ? entries : [],
    snapshot: type === messageType.snap ? { data: utf8('{}'), metadata: { confState, index, term: 2 } } : undefined,
    ...{ reject: false, rejectHint: 0, context: random.pick([undefined, random.bytes(8)]), responses: [], ...fields },
  };
}

/** @type {(decoder: StreamDecoder, chunks: Bytes[]) => { messages: Message[], fault: string | undefined }} */
function drain(decoder, chunks) {
  const messages = [];
  for (const chunk of chunks) {
    if (decoder.error === undefined) decoder.add(chunk, 0, chunk.length);
    for (let message = decoder.next(); message !== undefined; message = decoder.next()) messages.push(message);
  }
  return { messages, fault: decoder.error };
}

/** @type {(encoder: StreamEncoder, messages: Message[]) => Bytes} */
const streamOf = (encoder, messages) =>
  written((to) => {
    encoder.writeHeartbeat(to);
    for (const message of messages) encoder.write(to, message);
  });

/**
 * Only sound messages leave a stream, and the member can judge them.
 *
 * @type {(valid: Target['valid'], newDecoder: () => StreamDecoder) => Target}
 */
const stream = (valid, newDecoder) => ({
  valid,
  parse(input) {
    const { messages, fault } = sameInChunks(input, (chunks) => drain(newDecoder(), chunks));
    for (const message of messages) {
      ok(isValidMessage(message), 'a message is sound');
      validateMessage(message, local, { isRemoved: () => false });
    }
    return fault === undefined;
  },
});

/** @param {Random} random */
function appends(random) {
  const first = raftMessage(random, { type: messageType.app });
  const next = raftMessage(random, { type: messageType.app, index: first.index + first.entries.length });
  return streamOf(new AppendEncoder(), [first, next]);
}

/** @type {Target} */
const snapshotPost = {
  valid(random) {
    const message = raftMessage(random, { type: messageType.snap });
    return concatBytes([written((to) => new MessageEncoder().write(to, message)), random.bytes(8)]);
  },
  parse(input) {
    const { message, database } = sameInChunks(input, (chunks) => {
      const reader = new SnapshotPostReader();
      const pieces = chunks.flatMap((chunk) => (reader.error === undefined ? [reader.add(chunk)] : []));
      return { message: reader.message, fault: reader.error, database: concatBytes(pieces) };
    });
    same(database, input.subarray(input.length - database.length));
    return message !== undefined;
  },
};

const entry = new InternalRaftRequest();
const entryFields = InternalRaftRequestSchema.fields.filter(({ number }) => kindOf(number) !== undefined);

/** @type {Target} The request lies within the entry, and `quorateutl` can print it, however broken it is. */
const logEntry = {
  valid(random) {
    const { number, message = rpc.PutRequestSchema } = random.pick(entryFields);
    const request = encodedMessage(random, message);
    const header = Uint8Array.of(0xa2, 0x06, 5, 0x08, 7, 0x12, 1, 117);
    return concatBytes([written((to) => to.bytesField(number * 8 + 2, request, 0, request.length)), header]);
  },
  parse(input) {
    if (entry.decode(input, 0, input.length) !== 0) return false;
    const { field, bytes, start, end } = entry;
    ok(start <= end && end <= bytes.length, 'the request lies within its bytes');
    equal(typeof entryText(field, bytes, start, end), 'string');
    return kindOf(field)?.decode(bytes, start, end) !== undefined;
  },
};

const context = utf8('{"id":1}');
const v2Request = {
  ...defaultV2Request,
  path: '/1/a',
  value: utf8('v'),
  prevIndex: 3n,
  prevExist: true,
  time: 2n ** 60n,
};
const timeToLive = { ttlSeconds: 5, grantedSeconds: 10, keys: Uint8Array.of(0x2a, 1, 97, 0x2a, 1, 98) };

/**
 * Other types are decoded, as in Go, but dropped before anything could encode them.
 *
 * @type {(message: Message) => boolean}
 */
const hasKnownTypes = ({ type, entries, responses }) =>
  type >= 0 && type <= messageType.forgetLeader && entries.every(isKnownEntry) && responses.every(hasKnownTypes);

const raftCodecs = [
  roundTrip(
    (random) => written((to) => writeMessage(to, raftMessage(random))),
    (...encoded) => {
      const message = decodeMessage(...encoded);
      return typeof message !== 'number' && hasKnownTypes(message) ? message : undefined;
    },
    (message) => written((to) => writeMessage(to, message)),
  ),
  roundTrip(
    () => changes.encodeConfChange({ id: 7n, type: 3, nodeId: remote, context }),
    changes.decodeConfChange,
    changes.encodeConfChange,
  ),
  roundTrip(
    () => changes.encodeConfChangeV2({ transition: 1, changes: [{ type: 1, nodeId: remote }], context }),
    changes.decodeConfChangeV2,
    changes.encodeConfChangeV2,
  ),
  roundTrip(
    () => written((to) => writeV2Request(to, v2Request)),
    (...encoded) => {
      const request = decodeV2Request(...encoded);
      return request && { ...request, isFromEtcd: false };
    },
    (request) => written((to) => writeV2Request(to, request)),
  ),
  roundTrip(
    () => written((to) => writeInternalTimeToLive(to, /** @type {any} */ (7n), timeToLive)),
    (bytes) => {
      const answer = readInternalTimeToLive(bytes);
      return answer && { ...answer };
    },
    (answer) => written((to) => writeInternalTimeToLive(to, answer.id, answer)),
  ),
];

const member = { id: remote, peerUrls: ['a'], isLearner: true, name: 'm', clientUrls: ['b'] };

const peerJson = [
  roundTrip(
    (random) => jsonText([memberJson({ ...member, id: random.pick([local, remote]) })]),
    (bytes) => {
      const value = parseJson(text(bytes));
      equal(value === undefined, plainJson(text(bytes)) === undefined, 'parseJson accepts what JSON.parse does');
      const members = membersOfJson(value);
      for (const { id } of members ?? []) equal(BigInt.asUintN(64, id), id, 'an id has 64 bits');
      return members;
    },
    (members) => utf8(jsonText(members.map(memberJson))),
  ),
  roundTrip(
    () => encodeHashKvResponse({ hash: 2 ** 32 - 1, compactRevision: -1, revision: 7, current: 2 ** 52 }),
    decodeHashKvResponse,
    encodeHashKvResponse,
  ),
];

/** @type {Record<string, Target>} */
export const targets = {
  'client-requests': anyOf([
    hotCodec(rpc.RangeRequestSchema, new kv.RangeRequest()),
    hotCodec(rpc.PutRequestSchema, new kv.PutRequest()),
    hotCodec(rpc.DeleteRangeRequestSchema, new kv.DeleteRangeRequest()),
    hotCodec(rpc.CompactionRequestSchema, new kv.CompactionRequest()),
    hotCodec(rpc.TxnRequestSchema, new TxnRequest()),
    hotCodec(rpc.WatchRequestSchema, new WatchRequest()),
    hotCodec(rpc.LeaseKeepAliveRequestSchema, new LeaseKeepAliveRequest()),
    hotCodec(KeyValueSchema, new KeyValue()),
  ]),
  'client-responses': {
    refusal: (error) => error instanceof Undecodable,
    ...anyOf([
      response(rpc.RangeResponseSchema, api.RangeResponse),
      response(rpc.TxnResponseSchema, api.TxnResponse),
      response(rpc.WatchResponseSchema, api.WatchResponse),
      response(rpc.MemberListResponseSchema, api.MemberListResponse),
    ]),
  },
  'log-entries': logEntry,
  'peer-messages': anyOf(raftCodecs),
  'peer-json': { words: jsonTokens, ...anyOf(peerJson) },
  'peer-message-stream': stream(
    (random) =>
      streamOf(
        new MessageEncoder(),
        some(random, 2, () => raftMessage(random)),
      ),
    () => new MessageDecoder(),
  ),
  'peer-append-stream': stream(appends, () => new AppendDecoder(local, remote)),
  'peer-snapshot-post': snapshotPost,
};
