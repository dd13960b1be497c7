// Proves: host names in URLs are resolved, each is looked up once, and failed lookups are retried.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../base/logger.js';
import { parsed, parseFailure } from '../base/text/go-text.js';
import { resolverFor } from './resolve-urls.js';

const urls = ['http://a:1', 'http://a:2', 'https://b:1', 'http://localhost:1', 'http://10.0.0.9:1', 'unix://c:1'];

test('names, addresses and sockets', async () => {
  const queried: string[] = [];
  let misses = 2;
  const resolve = await resolverFor(urls, {
    log: silentLogger,
    retryMs: 1,
    async find(host) {
      queried.push(host);
      if (host === 'b' && misses-- > 0) throw new Error('not yet');
      return host === 'a' ? '10.0.0.1' : 'fd00::1';
    },
  });
  deepEqual(queried, ['a', 'b', 'b', 'b']);
  deepEqual(resolve(urls), parsed(['http://10.0.0.1:1', 'http://10.0.0.1:2', 'https://[fd00::1]:1', ...urls.slice(3)]));
});

test('a name that does not resolve', async () => {
  const find = () => Promise.reject(new Error('ENOTFOUND'));
  const resolve = await resolverFor(urls, { log: silentLogger, waitMs: 5, retryMs: 1, find });
  deepEqual(resolve(['http://10.0.0.9:1']), parsed(['http://10.0.0.9:1']));
  deepEqual(resolve(urls), parseFailure('failed to resolve "http://a:1" (lookup a: no such host)'));
});

test('addresses get one spelling', async () => {
  const resolve = await resolverFor([], { log: silentLogger });
  const spelled = ['http://[FD00:0::1]:01', 'http://[::ffff:10.0.0.1]:1', 'http://[FE80::1%25eth0]:1'];
  deepEqual(resolve(spelled), parsed(['http://[fd00::1]:1', 'http://10.0.0.1:1', 'http://[fe80::1%25eth0]:1']));
});

test('a name without an answer is not waited for once the others are enough', async () => {
  const find = (host: string, signal: AbortSignal) =>
    host === 'b'
      ? Promise.resolve('10.0.0.2')
      : new Promise<string>((_, reject) => signal.addEventListener('abort', reject));
  const resolve = await resolverFor(urls, { log: silentLogger, find, canStop: (sofar) => sofar(['https://b:1']).ok });
  deepEqual(resolve(['https://b:1']), parsed(['https://10.0.0.2:1']));
});
