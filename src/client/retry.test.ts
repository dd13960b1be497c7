// Proves: a refusal or a timeout does not hide that an earlier attempt may have been applied.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { EtcdError, QuotaExceededError } from './errors.js';
import { retry } from './retry.js';

test('a refusal has an unknown outcome if any attempt before it had one', async () => {
  for (const isOutcomeUnknown of [false, true]) {
    const failures = [
      EtcdError.of('timeout', { isOutcomeUnknown }),
      EtcdError.of('noLeader'),
      EtcdError.of('quotaExceeded'),
    ];
    const error = await retry(() => Promise.reject(failures.shift())).catch((cause) => cause);
    ok(error instanceof QuotaExceededError);
    equal(error.is('outcomeUnknown'), isOutcomeUnknown);
  }
});

test('so has a timeout, but not an abort by the application', async () => {
  for (const isOutcomeUnknown of [false, true])
    for (const reason of ['contextDeadlineExceeded', 'compacted'] as const) {
      const limit = new AbortController();
      const failures = [EtcdError.of('timeout', { isOutcomeUnknown }), EtcdError.of('noLeader')];
      const attempt = () => {
        if (failures.length === 1) limit.abort(EtcdError.of(reason));
        return Promise.reject(failures.shift());
      };
      const error = await retry(attempt, limit.signal).catch((cause) => cause);
      equal(error, limit.signal.reason);
      equal(error.is('outcomeUnknown'), isOutcomeUnknown && reason === 'contextDeadlineExceeded');
    }
});
