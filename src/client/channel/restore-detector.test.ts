// Proves: what counts as a history that has gone back, and what does not.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled, setTimeout as sleep } from 'node:timers/promises';
import { utf8 } from '../../base/bytes.js';
import type { Init, Method } from '../../base/message-table.js';
import { kvService, type ResponseHeader, watchService } from '../../gen/api.js';
import { encode } from '../../wire/proto/table-codec.js';
import { EtcdError } from '../errors.js';
import { RestoreDetector } from './restore-detector.js';

const key = utf8('a');
const headerOf = (own: Partial<ResponseHeader>) => ({ clusterId: 1n, memberId: 1n, revision: 10, raftTerm: 5, ...own });

/** A client that has seen revision 10. `current` is how the cluster answers checks. */
function observed(current: Partial<ResponseHeader> = {}, rejections = 0) {
  const resets: string[] = [];
  let checks = 0;
  const history = new RestoreDetector({
    call: async <Request, Response>(_: Method<Request, Response>) => {
      if (checks++ < rejections) throw EtcdError.of('rateExceeded');
      return { header: headerOf(current), kvs: [] } as Response;
    },
    reset: ({ detail }) => resets.push(detail),
    unblocked() {},
  });
  /** Returns the function that delivers the response. */
  const send = <Request>(method: Method<Request, unknown>, request: Init<Request>) => {
    const call = { epoch: history.epoch, seenRevision: history.revision };
    return (own: Partial<ResponseHeader>) => {
      const response = { header: headerOf(own), kvs: [], responses: [] };
      history.observe(call, method.path, encode(method.request, request), response);
    };
  };
  send(kvService.range, { key })({});
  return { history, resets, send, checks: () => checks };
}

test('responses may arrive in any order', async () => {
  const { resets, send, checks } = observed();
  const [first, second] = [send(kvService.put, { key }), send(kvService.put, { key })];
  second({ revision: 12 });
  first({ revision: 11 });
  await settled();
  deepEqual([resets, checks()], [[], 0]);
});

test('responses that may be old cause one check, and no reset', async () => {
  const { resets, send, checks } = observed();
  send(kvService.range, { key, rangeEnd: utf8('b'), serializable: true })({ revision: 3, raftTerm: 2 });
  send(kvService.range, { key })({ revision: 3 });
  send(kvService.txn, {})({ revision: 3 });
  await settled();
  deepEqual([resets, checks()], [[], 1]);
});

test('such a check finds a restore', async () => {
  const { resets, send } = observed({ revision: 4 });
  send(kvService.range, { key, serializable: true })({ revision: 4 });
  await settled();
  deepEqual(resets, ['its revision has gone back from 10 to 4']);
});

test('a write with a lower revision is a reset at once, and late responses are ignored', () => {
  const { history, resets, send } = observed();
  const timeout = send(kvService.put, { key });
  send(kvService.put, { key })({ revision: 4 });
  timeout({ revision: 11 });
  deepEqual([resets.length, history.revision], [1, 4]);
});

test('another cluster id is a reset, whatever the revision', () => {
  const { resets, send } = observed();
  send(kvService.range, { key, serializable: true })({ clusterId: 2n, revision: 99 });
  deepEqual(resets, ['its id has changed from 1 to 2']);
});

test('a lower term counts only from the same member', async () => {
  const other = observed({ memberId: 2n, raftTerm: 2, revision: 99 });
  const same = observed({ raftTerm: 2, revision: 99 });
  for (const { history } of [other, same]) history.connected(true);
  equal(other.history.isBlocking, true);
  await settled();
  deepEqual([other.resets, other.history.isBlocking], [[], false]);
  match(same.resets.join(), /term has gone back from 5 to 2/);
});

test('a check that a rate refuses goes on by itself, and holds no other call back', async () => {
  const { history, resets } = observed({ revision: 4 }, 1);
  history.connected(true);
  await settled();
  equal(history.isBlocking, false);
  // Timers fire in order, and the first backoff is shorter than this.
  await sleep(100);
  deepEqual(resets, ['its revision has gone back from 10 to 4']);
});

for (const [what, putRevision, expected] of [
  ['does not hide the loss of the put before it', 11, ['its revision 11 differs from the write that this client saw']],
  ['in the revision of its put is no reset', 12, []],
] as const)
  test(`a deletion ${what}`, async () => {
    const { history, resets } = observed({ revision: 99 });
    const value = utf8('');
    const events = [
      { kv: { key, value, modRevision: putRevision, version: 1 } },
      { kv: { key, value, modRevision: 12, version: 0 } },
    ];
    const response = { header: headerOf({ revision: 12 }), events };
    history.observe({ epoch: 0, seenRevision: 10 }, watchService.watch.path, value, response);
    history.connected(true);
    await settled();
    deepEqual(resets, expected);
  });
