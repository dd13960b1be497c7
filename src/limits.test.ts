// Proves: each number in the tables of docs/reference/limits.md is the one in the code, and each error text there is a real one.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { options } from './cli/server/options.js';
import { inFlightBytesMax } from './member/admission.js';
import { memberDefaults, requestTimeoutMsOf } from './member/options.js';
import { uncommittedBytesMax } from './member/raft-node.js';
import { http1Limits } from './net/http1/server.js';
import { errors } from './wire/errors.js';
import { grpcDefaults } from './wire/grpc/server.js';

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), 'utf8');
const page = read('docs/reference/limits.md');

/** Most limits are private to their modules, so this reads them from the source. */
function constant(module: string, name: string): number {
  const expression = new RegExp(`const ${name} = ([\\d_ *<-]+);`).exec(read(`${module}.ts`))?.[1];
  ok(expression !== undefined, `${module}.ts has no constant ${name}`);
  return runInNewContext(expression);
}

const requestBytes = Number(options.maxRequestBytes.fallback);
const http = http1Limits(requestBytes);

/** By the beginning of the row. Times are in milliseconds. */
const limits: Readonly<Record<string, number>> = {
  'a write,': requestBytes,
  'a gRPC message': grpcDefaults.messageBytesMax,
  'a JSON body': http.bodyBytesMax,
  'what is read and discarded': constant('src/http/json/one-request', 'discardedBytesMax'),
  'the URL and headers': constant('src/net/http1/connection', 'headBytesMax'),
  'the headers of an HTTP/2': grpcDefaults.headerListBytesMax,
  'the compares': Number(options.maxTxnOps.fallback),
  'transactions inside': constant('src/apply/quota', 'txnDepthMax'),
  'protobuf messages inside': constant('src/wire/proto/failure', 'messageDepthMax'),
  'JSON lists and objects inside': constant('src/http/json/json-scanner', 'depthMax'),
  'a response': constant('src/apply/outcome', 'answerBytesMax') + 1,
  'the database': constant('src/apply/quota', 'quotaBytesDefault'),
  'the TTL': 1000 * constant('src/lease/store', 'ttlSecondsMax'),
  'expired leases': constant('src/lease/deadlines', 'revokesPerSecondMax'),
  'the name of a user': constant('src/wire/bolt/format', 'keyBytesMax'),
  'a password': constant('src/rpc/auth', 'passwordBytesMax'),
  'the keys in the permissions': constant('src/rpc/auth-limits', 'grantedBytesMax'),
  'passwords from one host': constant('src/host/bcrypt-passwords', 'waitingMax'),
  'the peer URLs': constant('src/member/conf-change-proposals', 'memberBytesMax'),
  learners: Number(options.maxLearners.fallback),
  '`--election-timeout`': constant('src/cli/server/validate', 'electionTimeoutMsMax'),
  'the v2 store': constant('src/v2/store', 'defaultBytesMax'),
  'the levels of a v2 key': constant('src/v2/node', 'levelsMax'),
  'a form': 1.5 * http.bodyBytesMax,
  'lists and objects in a body': constant('src/http/v2/body-json', 'containersMax'),
  'past events': constant('src/v2/history', 'eventsMax'),
  'the size of those events': constant('src/v2/history', 'bytesMax'),
  'the entries of a page': constant('src/http/ui-api/query', 'entriesMax'),
  'the keys of a page': constant('src/http/ui-api/key-tree', 'pageKeyBytesMax'),
  'a search pattern': constant('src/http/ui-api/folder-view', 'patternLettersMax'),
  'the size of a compiled pattern': constant('src/http/ui-api/pattern/program', 'stepsMax'),
  'groups inside': constant('src/http/ui-api/pattern/syntax', 'groupDepthMax'),
  'the keys of a lease': constant('src/http/ui-api/locks-view', 'keysMax'),
  'the levels of a JSON value': constant('ui/keys/json', 'depthMax'),
  'the time for which a compaction': constant('src/mvcc/compaction', 'waitMsMax'),
  'the time for which a finished': grpcDefaults.stalledReplyMs,
  'old versions of v2 keys': constant('src/v2/listings', 'keptBytesHigh'),
  'the same, whatever': constant('src/v2/listings', 'keptBytesMax'),
  'unread events': constant('src/http/v2/poll', 'unreadMax'),
  'the size of those unread': constant('src/http/v2/poll', 'unreadBytesMax'),
  'committed entries': constant('src/member/admission', 'applyGapMax'),
  'writes that a member': inFlightBytesMax,
  'the same, while a backlog': requestTimeoutMsOf(memberDefaults.electionMs) / 2,
  'entries of all members': uncommittedBytesMax,
  'requests that wait': constant('src/rpc/served-method', 'waitingBytesMax'),
  'incomplete requests': grpcDefaults.heldBytesMax,
  'the same, of all': grpcDefaults.heldTotalBytesMax,
  'incomplete JSON': constant('src/http/json/one-request', 'heldBytesMax'),
  'calls that a client cancels': constant('src/wire/http2/flood-guard', 'resetsPerSecond'),
  'HTTP/2 frames': constant('src/wire/http2/flood-guard', 'idleFramesPerSecond'),
  'the time in which the headers': http.headersTimeoutMs,
  'the time in which its body': http.requestTimeoutMs,
  'the time for which an HTTP/1': http.idleMs,
  'a message from another': constant('src/wire/peer/message-stream', 'messageBytesMax'),
  'log lines': constant('src/host/logging/log-sink', 'waitingBytesMax'),
  'a request of `quoratectl`': constant('src/cli/ctl/session', 'requestBytesMax'),
  'events that the gRPC proxy': constant('src/proxy/grpc/watch/watch-method', 'windowBytesMax'),
  'messages inside': constant('src/wire/proto/well-typed', 'depthMax'),
  'all compares': constant('src/proxy/grpc/mapping', 'operationsMax'),
  'the members of': constant('src/cli/dev/options', 'membersMax'),
};

const units: Readonly<Record<string, number>> = { KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, s: 1000 };

test('each row has the number of the code', () => {
  const rows = [...page.matchAll(/^\| (?!what +\||-)(.*?) +\| (.*?) +\|/gm)];
  const names = rows.map(([, what = '', limit = '']) => {
    const name = Object.keys(limits).find((start) => what.startsWith(start));
    ok(name !== undefined, `nothing checks the row "${what}"`);
    const [number = '', unit = ''] = limit.split(' ');
    equal(Number(number.replaceAll(',', '')) * (units[unit] ?? 1), limits[name], what);
    return name;
  });
  deepEqual(names, Object.keys(limits));
});

test('each error text is that of the code', () => {
  const texts: readonly string[] = Object.values(errors).map(({ text }) => text);
  const quoted = [...page.matchAll(/`((?:etcdserver|bcrypt): [^`]*)`/g)].map(([, text = '']) => text);
  ok(quoted.length > 0);
  deepEqual(
    quoted.filter((text) => !texts.includes(text)),
    [],
  );
});
