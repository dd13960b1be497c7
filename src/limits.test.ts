// Proves: each number in the tables of docs/reference/limits.md is the one in the code, and each error text there is a real one.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { memoryPlanOf, proxyPlanOf, unlimitedPlan } from './base/memory-plan.js';
import { options } from './cli/server/options.js';
import { memberDefaults, requestTimeoutMsOf } from './member/config/options.js';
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
  'write request': requestBytes,
  'gRPC message': grpcDefaults.messageBytesMax,
  'JSON body': http.bodyBytesMax,
  'bytes discarded': constant('src/http/json/unary-request', 'discardedBytesMax'),
  'URL and headers': constant('src/net/http1/connection', 'headBytesMax'),
  'headers of an HTTP/2': grpcDefaults.headerListBytesMax,
  'comparisons in': Number(options.maxTxnOps.fallback),
  'comparisons and operations at all depths': constant('src/wire/messages/request-filter', 'txnElementsMax'),
  'transaction nesting': constant('src/wire/messages/txn-request', 'txnDepthMax'),
  'bytes between the first and last': constant('src/base/keys/glob', 'middleBytesMax'),
  'protobuf nesting': constant('src/wire/proto/failure', 'messageDepthMax'),
  'JSON nesting': constant('src/http/json/json-scanner', 'depthMax'),
  'response size': constant('src/apply/outcome', 'responseBytesMax') + 1,
  'database size': constant('src/apply/quota', 'quotaBytesDefault'),
  'lease TTL': 1000 * constant('src/lease/store', 'ttlSecondsMax'),
  'expired leases': constant('src/lease/deadlines', 'revokesPerSecondMax'),
  'user or role name': constant('src/formats/bolt/format', 'keyBytesMax'),
  'password length': constant('src/rpc/auth', 'passwordBytesMax'),
  'total size of a role': constant('src/rpc/auth-limits', 'grantedBytesMax'),
  'queued password checks': constant('src/host/bcrypt-passwords', 'queueWeightMax'),
  'peer URLs': constant('src/member/proposals/conf-change-proposals', 'memberBytesMax'),
  learners: Number(options.learnersMax.fallback),
  '[read replicas]': constant('src/cluster/replica-limit', 'replicasMax'),
  '`--election-timeout`': constant('src/cli/server/validation/validate', 'electionTimeoutMsMax'),
  'v2 store size': constant('src/v2/store', 'defaultBytesMax'),
  'v2 key depth': constant('src/v2/node', 'levelsMax'),
  'form body': 1.5 * http.bodyBytesMax,
  'arrays and objects': constant('src/http/v2/body-json', 'containersMax'),
  'events in the watch': constant('src/v2/history', 'eventsMax'),
  'size of the watch': constant('src/v2/history', 'bytesMax'),
  'entries per page': constant('src/http/ui-api/query', 'entriesMax'),
  'key bytes per page': constant('src/http/ui-api/key-tree', 'pageKeyBytesMax'),
  'search pattern': constant('src/http/ui-api/folder-view', 'patternBytesMax'),
  'length of a pattern': constant('src/http/ui-api/pattern', 'expandedLengthMax'),
  'searches by regular expression': constant('src/http/ui-api/search-limit', 'searchesMax'),
  'instructions of a compiled pattern': constant('src/http/ui-api/pattern', 'programSizeMax'),
  'size of a compiled pattern': constant('src/http/ui-api/key-search', 'stepsPerKeyMax'),
  'keys on a lease': constant('src/http/ui-api/locks-view', 'keysMax'),
  'depth of a JSON value': constant('ui/keys/json', 'depthMax'),
  'time that a compacted': constant('src/mvcc/pins', 'stalledMsMax'),
  'compactions that': constant('src/mvcc/pins', 'viewsMax'),
  'revisions that a watcher': constant('src/mvcc/watch/lagging-stream', 'missedRevisionsMax'),
  'compaction delay': constant('src/mvcc/watch/lagging-stream', 'prevKvWaitMsMax'),
  'time that a complete': grpcDefaults.stalledReplyMs,
  'old versions of v2 keys': constant('src/v2/listings', 'retainedBytesHigh'),
  'hard limit on the old': constant('src/v2/listings', 'retainedBytesMax'),
  'unread events': constant('src/http/v2/poll', 'unreadMax'),
  'size of the unread': constant('src/http/v2/poll', 'unreadBytesMax'),
  'committed entries': constant('src/member/proposals/admission', 'applyGapMax'),
  'writes in flight': unlimitedPlan.writeBytes,
  'write backlog': requestTimeoutMsOf(memberDefaults.electionMs) / 2,
  'uncommitted entries': unlimitedPlan.uncommittedBytes,
  'requests that wait': unlimitedPlan.waitingBytes,
  'calls canceled': constant('src/wire/http2/flood-guard', 'resetsPerSecond'),
  'HTTP/2 frames': constant('src/wire/http2/flood-guard', 'overheadFramesPerSecond'),
  'request header timeout': http.headersTimeoutMs,
  'request body timeout': http.requestTimeoutMs,
  'HTTP/1 idle timeout': http.idleMs,
  'peer message': constant('src/wire/peer/message-stream', 'messageBytesMax'),
  'log lines': constant('src/host/logging/log-sink', 'bufferBytesMax'),
  '`quoratectl` request': constant('src/cli/ctl/session', 'requestBytesMax'),
  'request that the gRPC proxy forwards': Number(
    /'max-send-bytes', .*, '(\d+)'/.exec(read('src/cli/grpc-proxy/grpc-proxy.ts'))?.[1],
  ),
  'request that it receives': constant('src/proxy/grpc/grpc-proxy', 'etcdReceivedBytesMax'),
  'watch events in': proxyPlanOf(Number.POSITIVE_INFINITY).eventBytes,
  'message nesting': constant('src/wire/proto/mistyped-fields', 'depthMax'),
  'all comparisons': constant('src/proxy/grpc/services', 'operationsMax'),
  'members of': constant('src/cli/dev/options', 'membersMax'),
};

const units: Readonly<Record<string, number>> = { KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, s: 1000 };

const [memorySection = ''] = /^## Memory\n.*?(?=^## )/ms.exec(page) ?? [];

test('each row about memory has the size that the code gives it at 256 MiB', () => {
  const budget = memoryPlanOf({ memoryLimitBytes: 256 << 20 });
  const rows = [...memorySection.matchAll(/^\| (?!what +\||-).*?\|.*?\| (.*?) +\|/gm)];
  const { stateBytes, watcherBytesMax, sortedRangeBytesMax, responseBytes, permissionBytesMax, unappliedLogBytes } =
    budget;
  const sizes = [
    stateBytes,
    watcherBytesMax,
    budget.reservedConnectionBytes,
    sortedRangeBytesMax,
    responseBytes,
    responseBytes,
    permissionBytesMax,
    unappliedLogBytes,
  ];
  deepEqual(
    rows.map(([, size]) => size),
    sizes.map((bytes) => `${bytes / 2 ** 20} MiB`),
  );
});

test('each other row has the number of the code', () => {
  const rows = [...page.replace(memorySection, '').matchAll(/^\| (?!what +\||-)(.*?) +\| (.*?) +\|/gm)];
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
