// Proves: a cell fails for a client that keeps failing, waits for timeouts or stalls, unless it does so with etcd too.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { verdictOf } from './verdict.js';

/** An attempt each second for 20 s. The state is entered at second 2. */
function recording(change = () => ({}), client = 'JSON') {
  const attempt = (_, second) => ({ beganMs: second * 1000, endedMs: second * 1000 + 10, ...change(second) });
  return { enteredMs: 2000, clients: { [client]: Array.from({ length: 20 }, attempt) } };
}
const failingAt = (isFailing) => (second) => (isFailing(second) ? { error: 'status 503' } : {});
const problemsOf = (change, ofEtcd) => verdictOf(recording(change), recording(ofEtcd)).problems;

test('failures while the clients move are allowed', () => {
  deepEqual(problemsOf(failingAt((second) => second >= 2 && second < 5)), []);
});

test('later failures and timeouts are not, unless etcd has them too', () => {
  const everyThird = failingAt((second) => second % 3 === 0);
  deepEqual(problemsOf(everyThird), ['JSON keeps failing: status 503']);
  deepEqual(problemsOf(everyThird, everyThird), []);
  deepEqual(
    problemsOf((second) => (second === 19 ? { endedMs: 22_100 } : {})),
    ['JSON keeps failing: timeout'],
  );
});

test('a long time without success is not allowed, even at the beginning', () => {
  const stalled = (second) => (second < 8 ? { beganMs: 0, error: 'timeout' } : {});
  deepEqual(problemsOf(stalled), ['JSON had no success for too long: 8.0 / 1.0 s']);
});
