// Proves: the page's files are sent compressed where the browser can read that, with headers that keep other pages and
// scripts out; and only these files are sent.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes, text, utf8 } from '../../base/bytes.js';
import { ask } from '../fixtures/value-exchange.js';
import type { HttpResponse } from '../message.js';
import { router } from '../router.js';
import { pageRoutes, withRootRedirect } from './page.js';

const html = { type: 'text/html; charset=utf-8', plain: utf8('plain'), gzip: utf8('zipped') };
const serve = router(
  new Map(
    pageRoutes({
      canChange: true,
      file: (name) => (name === 'index.html' || name === 'a-hKE2v40P.js' ? html : undefined),
    }),
  ),
);

function get(path: string, encodings = '', method = 'GET'): HttpResponse & { readonly shown: string } {
  let found: HttpResponse | undefined;
  const headers = { 'accept-encoding': encodings };
  ask(serve, { method, path, query: '', host: '', headers, body: noBytes, secure: false }, (response) => {
    found = response;
  });
  const response = found as unknown as HttpResponse;
  return { ...response, shown: typeof response.body === 'string' ? response.body : text(response.body) };
}

test('browsers get compressed files, and others the same as text', () => {
  equal(get('/ui/', 'gzip, deflate, br').shown, 'zipped');
  equal(get('/ui/', 'gzip;q=0').shown, 'plain');
  equal(get('/ui/').shown, 'plain');
  equal(get('/ui/', 'gzip').headers['Cache-Control'], 'no-cache');
  match(get('/ui/a-hKE2v40P.js', 'gzip').headers['Cache-Control'] ?? '', /immutable/);
  deepEqual(JSON.parse(get('/ui/settings.json').shown), { canChange: true });
});

test('nothing else is served', () => {
  for (const path of ['/ui/nothing.js', '/ui/a/index.html', '/ui/../index.html']) notFound(path);
});

function notFound(path: string): void {
  const { status } = get(path);
  equal(status === 404 || status === 307, true, path);
}

test('no other page may frame it, and it may load nothing from elsewhere', () => {
  const { headers } = get('/ui/');
  const policy = headers['Content-Security-Policy'] ?? '';
  for (const rule of ["default-src 'none'", "script-src 'self'", "connect-src 'self'", "frame-ancestors 'none'"])
    match(policy, new RegExp(rule));
  equal(/unsafe|\*|https?:/.test(policy), false);
  equal(headers['X-Frame-Options'], 'DENY');
});

test('without its slash, the address leads to the page, also below the path of a proxy', () => {
  const { status, headers } = get('/ui');
  deepEqual([status, headers.Location], [308, 'ui/']);
});

test('a browser is sent from the root to the page, and other clients are not', () => {
  const browser = 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8';
  const java = 'text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2';
  const responseOf = (to: typeof serve, method: string, path: string, accept: string) => {
    const found: HttpResponse[] = [];
    const request = { method, path, query: '', host: '', headers: { accept }, body: noBytes, secure: false };
    ask(to, request, (response) => found.push(response));
    return found[0];
  };
  const redirect = responseOf(withRootRedirect(serve), 'GET', '/', browser);
  deepEqual([redirect?.status, redirect?.headers.Location], [302, 'ui/']);
  const others = [
    ['GET', '/', '*/*'],
    ['GET', '/', java],
    ['POST', '/', browser],
    ['GET', '/other', browser],
  ] as const;
  for (const [method, path, accept] of others)
    deepEqual(responseOf(withRootRedirect(serve), method, path, accept), responseOf(serve, method, path, accept));
});

test('a monitor may ask with HEAD', () => {
  deepEqual([get('/ui/', '', 'HEAD').status, get('/ui/', '', 'POST').status], [200, 405]);
});
