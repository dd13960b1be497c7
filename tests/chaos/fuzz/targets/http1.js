// @ts-check
/** HTTP/1.1 from clients, peers and proxies, and what comes over it: headers, WebSocket, JSON and the forms of v2. */
import { equal, match, ok } from 'node:assert/strict';
import { toJsonString } from '@bufbuild/protobuf';
import { concatBytes, text, utf8 } from '../../../../dist/base/bytes.js';
import * as rpc from '../../../../dist/gen/etcdserverpb/rpc_pb.js';
import { JsonScanner, skipSpaces } from '../../../../dist/http/json/json-scanner.js';
import { schemaOf } from '../../../../dist/http/json/message-schema.js';
import { RequestJson } from '../../../../dist/http/json/request-json.js';
import { FrameReader, frameOf, opcode } from '../../../../dist/http/json/web-socket/frames.js';
import { authorizationOf } from '../../../../dist/http/json/web-socket/handshake.js';
import { parseTarget } from '../../../../dist/http/message.js';
import { prefersGzip } from '../../../../dist/http/metrics/negotiation.js';
import { Query } from '../../../../dist/http/ui-api/query.js';
import { readForm } from '../../../../dist/http/v2/form.js';
import { readKeyRequest } from '../../../../dist/http/v2/key-request.js';
import { readRole, readUser } from '../../../../dist/http/v2/user-json.js';
import { CachedHeaders } from '../../../../dist/net/http1/cached-head.js';
import { Http1Connection } from '../../../../dist/net/http1/connection.js';
import { ResponseHeadCache } from '../../../../dist/net/http1/response-head.js';
import { http1Limits } from '../../../../dist/net/http1/server.js';
import { openTunnel } from '../../../../dist/net/tunnel.js';
import { TurnMemory } from '../../../../dist/net/turn-memory.js';
import { randomMessage } from '../../../../dist/server/fixtures/random-message.js';
import { decodeStatusText, encodeStatusText, parseTimeout } from '../../../../dist/wire/grpc/status.js';
import { ResponseReader } from '../../../../dist/wire/peer/response-reader.js';
import { Reader } from '../../../../dist/wire/proto/reader.js';
import { parseTraceParent } from '../../../../dist/wire/traces/trace-context.js';
import { jsonTokens } from '../mutate.js';
import { anyOf, chunksOf, latin1, plainJson, same, sameInChunks, some } from '../oracles.js';

/** @import { Bytes } from '../../../../dist/base/bytes.js' */
/** @import { Random } from '../../../../dist/base/random.js' */
/** @import { Target } from '../engine.js' */

const httpWords = [
  ...['Content-Length: 3', 'Transfer-Encoding: chunked', 'Host: b', 'Expect: 100-continue', 'Connection: close'].map(
    (line) => `${line}\r\n`,
  ),
  ...['HTTP/1.0', 'HEAD', 'CONNECT', '0\r\n\r\n', '%2f', 'ffffffffffff'],
];

/** @param {Random} random */
function bodyWithLength(random) {
  const body = 'x'.repeat(random.below(12));
  if (random.oneIn(2)) return `Content-Length: ${body.length}\r\n\r\n${body}`;
  const trailer = random.pick(['', 'T: v\r\n']);
  return `Transfer-Encoding: chunked\r\n\r\n${(body.length + 1).toString(16)};e\r\n${body}y\r\n0\r\n${trailer}\r\n`;
}

const nothing = () => {};
const turn = { begin: nothing, markDirty: nothing, memory: new TurnMemory() };
const serverParts = { limits: http1Limits(1000), turn, nowMs: 0, date: '', responseHeads: new ResponseHeadCache() };
const noContent = { status: 204, headers: {}, body: '' };
const matchKnown = CachedHeaders.prototype.match;
let usesKnownHeads = true;
CachedHeaders.prototype.match = function (input, at) {
  return usesKnownHeads ? matchKnown.call(this, input, at) : -1;
};

/**
 * Returns the requests that a connection serves, and whether it stays open.
 *
 * @param {Bytes[]} chunks
 */
function served(chunks) {
  /** @type {{ head: unknown, body: string, end: string }[]} */
  const requests = [];
  /** @type {import('../../../../dist/net/http1/server.js').Http1Serve} */
  const serve = (exchange) => {
    const request = { head: { ...exchange.head, connection: undefined }, body: '', end: '' };
    requests.push(request);
    const finish = (reason = 'complete') => {
      request.end = reason;
      exchange.respond(noContent);
    };
    return {
      data(bytes, start, end) {
        request.body += latin1(bytes, start, end);
      },
      received: finish,
      bodyFailed: finish,
    };
  };
  let isOpen = true;
  /** @type {(chunk: Buffer) => void} */
  let receive = nothing;
  /** @type {any} */
  const socket = {
    on(/** @type {string} */ event, /** @type {any} */ listener) {
      if (event === 'data') receive = listener;
    },
    end: () => (isOpen = false),
    ...{ isPaused: () => false, pause: nothing, resume: nothing, cork: nothing, uncork: nothing, write: nothing },
    writableLength: 0,
  };
  const parts = /** @type {any} */ ({ ...serverParts, serve });
  const connection = new Http1Connection(parts, socket, { peer: '@', secure: false });
  for (const chunk of chunks) receive(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length));
  connection.flush();
  return { requests, isOpen };
}

/** @type {Target} The shortcut for repeated heads and the way the input is split change nothing. */
const requests = {
  words: httpWords,
  valid(random) {
    const line = () => `${random.pick(['PUT', 'POST'])} ${random.pick(['/a', '/b%20?c=d'])} HTTP/1.1`;
    return some(random, 2, () => `${line()}\r\nHost: a\r\n${bodyWithLength(random)}`).join('');
  },
  parse(input) {
    usesKnownHeads = true;
    const whole = served([input]);
    usesKnownHeads = false;
    same(served(chunksOf(input)), whole);
    return whole.isOpen;
  },
};

/** @type {Target} */
const responses = {
  words: httpWords,
  valid: (random) => `HTTP/1.1 200 OK\r\nX-Server-Version: 3.7.0\r\n${bodyWithLength(random)}`,
  parse(input) {
    const { malformed } = sameInChunks(input, (chunks) => {
      const reader = new ResponseReader();
      let body = '';
      for (const chunk of chunks) {
        if (!reader.malformed) reader.add(chunk);
        while (reader.nextPiece()) {
          ok(Number.isInteger(reader.end), 'a piece ends at a byte');
          body += latin1(reader.bytes, reader.start, reader.end);
        }
      }
      const { head, malformed, ended } = reader;
      return { status: head?.status, headers: [...(head?.headers ?? [])], body, malformed, ended };
    });
    return !malformed;
  },
};

const login = { user: 'u', password: 'p' };
const proxyResponses = [
  utf8('HTTP/1.1 200 OK\r\n\r\n'),
  utf8('HTTP/1.0 200\nA: b\n\n'),
  Uint8Array.of(5, 0, 5, 0, 0, 1, 10, 0, 0, 1, 0, 80),
  Uint8Array.of(5, 2, 1, 0, 5, 0, 0, 3, 1, 97, 0, 80),
];

/** @type {Target} Only printable text of a proxy reaches the error. The socket is a stand-in, and nothing is dialed. */
const tunnels = {
  valid: (random) => random.pick(proxyResponses),
  refusal: ({ message }) => /^[ -~]+ \(from the proxy proxy\.test:1\)$/.test(message),
  async parse(input) {
    let at = 0;
    const bytes = Buffer.from(input);
    /** @type {any} */
    const socket = {
      write: nothing,
      read: () => (at < bytes.length ? bytes.subarray(at, ++at) : null),
      destroyed: true,
    };
    const protocol = (input[0] ?? 0) < 0x20 ? 'socks5' : 'http';
    await openTunnel(socket, { protocol, host: 'proxy.test', port: 1, login }, { host: 'member.test', port: 2 });
    if (protocol === 'http') equal(at, /^.*?\n\r?\n/s.exec(latin1(input))?.[0].length, 'only the head is read');
    return true;
  },
};

/** @type {(examples: string[], parse: (value: string) => boolean) => Target} */
const header = (examples, parse) => ({
  valid: (random) => random.pick(examples),
  parse: (input) => parse(latin1(input)),
});

/** @type {Target} */
const headers = {
  words: ['%2F', '%e9', '%c3%a9', 'q=', 'token=', 'Bearer,', '&limit='],
  ...anyOf([
    header(['/v2/keys/a%20b?wait=true', 'http://a:1/v3%2Fkv/%c3%a9'], (value) => {
      const target = parseTarget(value);
      if (target !== undefined) ok(!/[^\0-\x7f]/.test(target.query), 'a query is ASCII');
      return target !== undefined;
    }),
    header(['key=%ff%00a&limit=10&revision=3'], (value) => {
      const { limit } = new Query(value);
      ok(!(limit < 1 || limit > 1000), 'a limit is in range');
      return !Number.isNaN(limit);
    }),
    header(['100m', '99999999H'], (value) => {
      const timeout = parseTimeout(value);
      ok(typeof timeout === 'string' || timeout >= 0, 'a timeout is a number of milliseconds');
      return typeof timeout === 'number';
    }),
    header(['not found: %c3%a9 100%25'], (value) => {
      const message = decodeStatusText(value);
      equal(decodeStatusText(encodeStatusText(message)), message);
      return true;
    }),
    header(['00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'], (value) => {
      const context = parseTraceParent(value, '');
      if (context !== undefined) equal(Buffer.from(context.traceId).toString('hex'), value.slice(3, 35));
      return context !== undefined;
    }),
    header(['gzip;q=0.8, identity;q=0.5, *;q=0'], (value) => {
      const isPreferred = prefersGzip(value);
      if (isPreferred) match(value, /gzip/i);
      return isPreferred;
    }),
    header(['a=b; token=abc.1', 'Bearer, abc.1'], (value) => {
      const found = authorizationOf({ cookie: value, 'sec-websocket-protocol': value });
      ok(found === undefined || value.includes(found.slice('Bearer '.length)), 'a token is part of its header');
      return found !== undefined;
    }),
  ]),
};

/** @type {(random: Random, code: number, isFinal: boolean) => Bytes} */
function maskedFrame(random, code, isFinal) {
  const payload = random.bytes(code < opcode.close && random.oneIn(6) ? 130 : random.below(10));
  const frame = frameOf(code, isFinal, payload);
  const head = frame.slice(0, frame.length - payload.length).map((byte, at) => (at === 1 ? byte | 0x80 : byte));
  return concatBytes([head, random.bytes(4), payload]);
}

const messageBytesMax = 300;

/** @type {Target} */
const webSocket = {
  valid(random) {
    const fragments = () => [
      maskedFrame(random, opcode.binary, false),
      maskedFrame(random, opcode.ping, true),
      maskedFrame(random, opcode.continuation, true),
    ];
    return concatBytes(
      some(random, 2, () => (random.oneIn(2) ? fragments() : [maskedFrame(random, opcode.text, true)])).flat(),
    );
  },
  parse(input) {
    const events = sameInChunks(input, (chunks) => {
      /** @type {string[]} */
      const seen = [];
      /** @type {import('../../../../dist/http/json/web-socket/frames.js').FrameSink} */
      const sink = {
        message(bytes, start, end) {
          ok(end - start <= messageBytesMax, 'a message is within the limit');
          seen.push(`message ${latin1(bytes, start, end)}`);
        },
        ping: (payload) => seen.push(`ping ${latin1(payload)}`),
        closed: (code, reason) => seen.push(`closed ${code} ${reason}`),
      };
      const reader = new FrameReader(sink, messageBytesMax);
      for (const chunk of chunks) reader.add(chunk, 0, chunk.length);
      return seen;
    });
    const closedAt = events.findIndex((event) => event.startsWith('closed'));
    ok(closedAt < 0 || closedAt === events.length - 1, 'nothing follows the end');
    return closedAt < 0;
  },
};

const [scanner, converter, reader] = [new JsonScanner(), new RequestJson(), new Reader()];

/** @param {Bytes[]} chunks */
function scanned(chunks) {
  scanner.reset();
  let offset = 0;
  for (const chunk of chunks) {
    const end = scanner.scan(chunk, 0, chunk.length);
    if (end !== undefined || scanner.error !== undefined) return scanner.error ?? offset + (end ?? 0);
    offset += chunk.length;
  }
  return scanner.finish() ? offset : 'unexpected EOF';
}

/**
 * The scanner agrees with `JSON.parse`, and the quick converter with the complete one.
 *
 * @param {import('@bufbuild/protobuf').DescMessage} schema
 * @returns {Target}
 */
const requestJson = (schema) => ({
  valid(random) {
    for (;;) {
      const json = toJsonString(schema, randomMessage(random, schema), { useProtoFieldName: random.oneIn(2) });
      if (json.length < 200) return json;
    }
  },
  parse(input) {
    const end = sameInChunks(input, scanned);
    const json = text(typeof end === 'number' ? input.subarray(0, end) : input);
    equal(typeof end === 'number', plainJson(json) !== undefined, 'the scanner agrees with JSON.parse');
    const shape = schemaOf(schema);
    const quick = converter.quick(shape, input, 0, input.length) ? converter.out.copy() : undefined;
    const isConverted = typeof end === 'number' && converter.convert(shape, input, skipSpaces(input, 0), end);
    if (quick !== undefined) same(isConverted && converter.out.copy(), quick);
    if (!isConverted) return false;
    reader.open(converter.out.bytes, 0, converter.out.at);
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) reader.skip(tag);
    equal(reader.failure, 0, 'the result is protobuf');
    return true;
  },
});

const gatewaySchemas = [
  rpc.PutRequestSchema,
  rpc.RangeRequestSchema,
  rpc.TxnRequestSchema,
  rpc.WatchRequestSchema,
  rpc.AuthUserAddRequestSchema,
  rpc.MemberUpdateRequestSchema,
];

const formHead = { method: 'PUT', path: '', host: '', secure: false };
const formType = { 'content-type': 'application/x-www-form-urlencoded' };
const formPairs = ['value=a+%c3%a9', 'ttl=5', 'prevIndex=7', 'prevValue=b%26', 'dir=false', 'prevExist=T'];

/** @type {Target} The fast path for a body's value agrees with the path for queries. */
const forms = {
  words: ['&', '+', '%2', '%ff', 'value=', 'refresh=true', 'wait=1'],
  valid: (random) => some(random, 4, () => random.pick(formPairs)).join('&'),
  parse(input) {
    const form = readForm({ ...formHead, headers: formType, query: '' }, input);
    const query = readForm({ ...formHead, headers: {}, query: text(input) }, input);
    if (typeof form === 'string' || typeof query === 'string') {
      equal(form, query);
      return false;
    }
    // A raw byte and an escaped one may form a letter together, which `text` has replaced.
    if (input.every((byte) => byte < 0x80)) same(form.value, query.value);
    return !('error' in readKeyRequest('PUT', '/a', form));
  },
};

const accounts = [
  '{"user":"a","password":"b","roles":["root"],"grant":null}',
  '{"role":"r","permissions":{"kv":{"read":["a"],"write":[]}},"revoke":{"kv":{"read":["b"]}}}',
];

/** @type {Target} What was read reads the same when it is written again. */
const users = {
  words: jsonTokens,
  valid: (random) => random.pick(accounts),
  parse(input) {
    const read = text(input).includes('"role"') ? readRole : readUser;
    const change = read(text(input));
    if (change !== undefined) same(read(JSON.stringify(change)), change);
    return change !== undefined;
  },
};

/** @type {Record<string, Target>} */
export const targets = {
  'http1-requests': requests,
  'http1-responses': responses,
  'http-headers': headers,
  'proxy-responses': tunnels,
  websocket: webSocket,
  'gateway-json': { words: [...jsonTokens, '"key":"YQ",', '_-', '1e2'], ...anyOf(gatewaySchemas.map(requestJson)) },
  'v2-forms': forms,
  'v2-users': users,
};
