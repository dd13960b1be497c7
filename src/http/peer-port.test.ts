// Proves: other members get etcd's responses about membership, promotions and downgrades, errors included.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { allowAllGuard, type Guard } from '../auth/guard.js';
import { type Bytes, noBytes, text } from '../base/bytes.js';
import type { MemberId } from '../base/ids.js';
import { silentLogger } from '../base/logger.js';
import type { Member } from '../cluster/member.js';
import { confirmRead } from '../member/reads/reads.js';
import { RecordingGuard } from '../server/fixtures/recording-guard.js';
import type { ErrorName } from '../wire/errors.js';
import { ask as askValue } from './fixtures/value-exchange.js';
import type { HttpResponse } from './message.js';
import { peerRoutes } from './peer-port.js';
import { bufferedRoutes, router } from './router.js';

const one: Member = { id: 0xa1n as MemberId, peerUrls: ['http://p'], isLearner: true, name: '', clientUrls: [] };
const list = '[{"id":161,"peerURLs":["http://p"],"isLearner":true}]\n';

function ask(
  method: string,
  path: string,
  failure?: ErrorName,
  calls: unknown[] = [],
  guard: Guard = allowAllGuard,
): HttpResponse | undefined {
  const serve = router(
    bufferedRoutes(
      peerRoutes({
        clusterId: 0xc1n,
        log: silentLogger,
        guard,
        listMembers: (done) => done([one]),
        promote(id, token, waiter) {
          calls.push(id, token);
          if (failure === undefined) waiter.changed([one]);
          else waiter.failed(failure);
        },
        readIndex: (waiter) => (failure === undefined ? confirmRead(waiter, 0) : waiter.failed(failure)),
        progressJson: () => '{"committed":7}',
        downgradeEnabled: () => true,
      }),
    ),
  );
  let response: HttpResponse | undefined;
  const headers = { authorization: 'token' };
  const request = { method, path, query: '', host: '', headers, body: noBytes, secure: false };
  askValue(serve, request, (reply) => {
    response = reply;
  });
  return response;
}

const summary = (response: HttpResponse | undefined) => [response?.status, text(response?.body as Bytes)];

test('the list of members, with the id of the cluster', () => {
  const response = ask('GET', '/members');
  deepEqual(summary(response), [200, list]);
  equal(response?.headers['X-Etcd-Cluster-ID'], 'c1');
  equal(ask('POST', '/members')?.status, 405);
});

test('a member tells its progress to whoever asks', () => {
  const { status, body } = ask('GET', '/members/progress') ?? {};
  deepEqual([status, typeof body === 'string' ? body : text(body as Bytes)], [200, '{"committed":7}']);
});

test('a promotion on behalf of a user', () => {
  const calls: unknown[] = [];
  deepEqual(summary(ask('POST', '/members/promote/161', undefined, calls)), [200, list]);
  deepEqual(calls, [161n, 'token']);
  equal(ask('GET', '/members/promote/161')?.headers.Allow, 'POST');
});

test('a promotion by a user without permission', () => {
  const guard = new RecordingGuard();
  guard.rejections.set('root', 'permissionDenied');
  const calls: unknown[] = [];
  deepEqual(summary(ask('POST', '/members/promote/161', undefined, calls, guard)), [
    500,
    '{"message":"Internal Server Error"}',
  ]);
  deepEqual([calls, guard.checks], [[], ['token@7 root']]);
});

const cases: readonly (readonly [string, ErrorName | undefined, number, string])[] = [
  ['x', undefined, 404, 'member x not found in cluster\n'],
  ['18446744073709551616', undefined, 404, 'member 18446744073709551616 not found in cluster\n'],
  ['1', 'memberNotFound', 404, 'membership: ID not found\n'],
  ['1', 'memberNotLearner', 412, 'membership: can only promote a learner member\n'],
  ['1', 'learnerNotReady', 412, 'etcdserver: can only promote a learner member which is in sync with leader\n'],
  ['1', 'notEnoughStarted', 500, '{"message":"Internal Server Error"}'],
];

for (const [id, failure, status, body] of cases) {
  test(`a refused promotion of ${id}: ${failure ?? 'no id'}`, () => {
    deepEqual(summary(ask('POST', `/members/promote/${id}`, failure)), [status, body]);
  });
}

test('whether a downgrade is in progress, as a linearizable read', () => {
  deepEqual(summary(ask('GET', '/downgrade/enabled')), [200, 'true']);
  const failed = 'failed linearized read: etcdserver: request timed out\n';
  deepEqual(summary(ask('GET', '/downgrade/enabled', 'timeout')), [500, failed]);
});
