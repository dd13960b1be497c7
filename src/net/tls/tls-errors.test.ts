// Proves: every error of a connection has a text, whatever its code is.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { dialErrorText, tlsErrorText } from './tls-errors.js';

for (const textOf of [dialErrorText, tlsErrorText]) {
  test(`${textOf.name} formats an abort, and an alert under its old and its new name`, () => {
    match(textOf(AbortSignal.abort().reason), /aborted/);
    for (const code of ['ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE', 'ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE'])
      equal(textOf(Object.assign(new Error('of OpenSSL'), { code })), 'remote error: tls: bad certificate');
  });
}
