// Proves: like Go's ServeMux, the router chooses the handler of the exact path, or else that of the nearest folder
// above it.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, noBytes, text } from '../base/bytes.js';
import { ask } from './fixtures/value-exchange.js';
import { type Handler, parseTarget } from './message.js';
import { bufferedRoutes, router } from './router.js';

function responseTo(path: string, routes: readonly string[], method = 'GET'): string {
  const named = (name: string): Handler => {
    return (_, respond) => respond({ status: 200, headers: {}, body: name });
  };
  let output = '';
  const serve = router(bufferedRoutes(routes.map((route) => [route, named(route)] as const)));
  const place = parseTarget(path) ?? { path, query: '' };
  ask(serve, { method, ...place, host: '', headers: {}, body: noBytes, secure: false }, (response) => {
    output =
      response.status === 200 ? text(response.body as Bytes) : `${response.status} ${response.headers.Location ?? ''}`;
  });
  return output;
}

test('the nearest route above the path', () => {
  const routes = ['/v2/keys/', '/v2/keys/locked/', '/v2/keys/one', '/exact'];
  const responses = (paths: readonly string[]) => paths.map((path) => responseTo(path, routes));
  deepEqual(responses(['/v2/keys/', '/v2/keys/a', '/v2/keys/a/b', '/v2/keys/a/b/c/']), Array(4).fill('/v2/keys/'));
  deepEqual(responses(['/v2/keys/locked/a/b', '/v2/keys/one']), ['/v2/keys/locked/', '/v2/keys/one']);
  deepEqual(responses(['/exact', '/exact/a', '/v2/', '/']), ['/exact', '404 ', '404 ', '404 ']);
  deepEqual(responseTo('/a/b', ['/']), '/');
});

test('a folder without its slash is redirected, unless it has a handler of its own', () => {
  deepEqual(responseTo('/v2/keys', ['/v2/keys/']), '301 /v2/keys/');
  deepEqual(responseTo('/v2/keys', ['/v2/keys/', '/'], 'POST'), '301 /v2/keys/');
  deepEqual(responseTo('/v2/keys', ['/v2/keys/', '/v2/keys']), '/v2/keys');
});

test('escaped slashes and dots are ordinary letters', () => {
  const routes = ['/v3/', '/health'];
  deepEqual(responseTo('/v3/kv%2Fput', routes), '/v3/');
  deepEqual(responseTo('/%763/%2e%2E/health', routes), '/v3/');
  deepEqual(responseTo('/v3%2fkv/put', routes), '404 ');
  deepEqual(responseTo('/%2Fhealth', routes), '404 ');
});
