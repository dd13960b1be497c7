// Proves: URLs are compared by their addresses, however these are spelled, without asking a name server.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { parseFailure } from '../base/text/go-text.js';
import { urlDifference } from './same-urls.js';

const noNameServer = () => parseFailure('asked');

test('spellings of an address', () => {
  const written = ['http://[FD00:0::1]:1', 'http://[::ffff:a00:1]:1', 'http://localhost:1'];
  equal(
    urlDifference(written, ['http://127.0.0.1:1', 'http://10.0.0.1:1', 'http://[fd00::1]:1'], noNameServer),
    undefined,
  );
  equal(urlDifference(['http://[fd00::1]:1'], ['http://[fd00::2]:1'], noNameServer), 'asked');
});
