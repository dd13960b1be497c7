// Proves: without users, only the pages that `--cors` allows get through, also after DNS rebinding, and programs other
// than browsers always do.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { parseUrls } from '../base/addresses/urls.js';
import { checkedByProxyHeader, pageCheck } from './web-pages.js';

type Headers = Record<string, string>;
interface Case {
  readonly headers: Headers;
  readonly method?: string;
  readonly path?: string;
  readonly host?: string;
  readonly secure?: boolean;
  readonly cors?: readonly string[];
  readonly hostWhitelist?: readonly string[];
  readonly hasUsers?: boolean;
}

function check({ cors = [], hostWhitelist = ['*'], hasUsers = false, ...head }: Case): string | undefined {
  const state = { hasUsers: () => hasUsers, clientUrls: () => ['http://M1.example:2379'] };
  const defaults = { method: 'GET', path: '/v2/keys/a', host: '127.0.0.1:2379', secure: false };
  return pageCheck({ cors, hostWhitelist }, state)({ ...defaults, ...head });
}

const browser = { 'user-agent': 'Mozilla/5.0 (X11) Gecko/20100101', 'accept-language': 'en', connection: 'keep-alive' };
const socket = { 'sec-websocket-key': 'x', connection: 'Upgrade' };
const post = { method: 'POST', path: '/v3/kv/range' };
const from = (origin: string, more: Headers = {}) => ({ headers: { ...browser, origin, ...more } });
const other = 'http://other.example';
const host = 'other.example:2379';
const rebound = `http://${host}`;

const foreign: Record<string, Case> = {
  'a POST': { ...post, ...from(other) },
  'a preflight': { ...from(other), method: 'OPTIONS' },
  'a WebSocket': from(other, socket),
  'a WebSocket with another user agent': { headers: { ...socket, origin: other } },
  'a sandboxed frame': from('null'),
  'a name that begins like localhost': from('http://localhost.other.example'),
  'a name that begins like a loopback address': from('http://127.0.0.1.other.example'),
  'a page that uses TLS': { ...from(other, { 'sec-fetch-site': 'cross-site' }), secure: true },
  'a page that --cors omits': { ...from(other), cors: ['http://other.example:8000'] },
  'a local page that --cors omits': { ...from('http://localhost:8000'), cors: ['http://admin:80'] },
  'a guest of v2, although v3 has users': { ...from(other), hasUsers: true },
  'a token without users': { ...post, ...from(other, { authorization: 'x' }) },
  'a health check': { ...from(other), path: '/health' },
  "a path that leaves the dashboard's": { ...from(other), path: '/ui/../v2/keys' },
};
for (const [name, request] of Object.entries(foreign))
  test(`rejects another site: ${name}`, () => match(check(request) ?? '', /belongs to another site.*--cors/));

test('the origin that a rejection advises is one that --cors accepts, and admits the page', () => {
  for (const origin of ['https://a.example', 'http://a.example', 'http://a.example:81', 'https://[fd00::1]', 'null']) {
    const [, listed, all] = /add (\S+) to --cors|--cors=(\*)/.exec(check(from(origin)) ?? '') ?? [];
    equal(listed === undefined ? all === '*' : parseUrls(listed).ok, true, origin);
    equal(check({ ...from(origin), cors: [listed ?? '*'] }), undefined, origin);
  }
});

test('another site may link to a response, but not embed it', () => {
  const as = (dest: string) =>
    check({ headers: { ...browser, 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': dest } });
  equal(as('document'), undefined);
  for (const dest of ['script', 'iframe', 'empty']) match(as(dest) ?? '', /may not embed/);
});

const rebinding: Record<string, Case> = {
  'a POST': { ...post, ...from(rebound) },
  "a POST with the dashboard's header": { ...post, ...from(rebound, { 'quorate-dashboard': '1' }) },
  'a WebSocket': from(rebound, socket),
  'a GET': { headers: browser },
  'a GET of the metrics': { headers: browser, path: '/metrics' },
  'a GET with replaced headers': { headers: { ...browser, 'user-agent': 'curl/8', 'accept-language': '' } },
  'a GET, although other names are listed': { headers: browser, hostWhitelist: ['*', 'admin'] },
};
for (const [name, request] of Object.entries(rebinding))
  test(`rejects DNS rebinding: ${name}`, () =>
    match(check({ ...request, host }) ?? '', /^other.example is not a known .* http:\/\/other.example:2379 to --cors/));

const allowed: Record<string, Case> = {
  curl: { host, headers: { 'user-agent': 'curl/8' } },
  "Node's fetch": { host, headers: { ...browser, 'user-agent': 'node', 'sec-fetch-mode': 'cors' } },
  "Deno's fetch": { host, headers: { 'user-agent': 'Deno/2', 'accept-language': '*' } },
  PowerShell: { host, headers: { 'user-agent': 'Mozilla/5.0 (Windows NT) WindowsPowerShell/5.1' } },
  'a WebSocket library': { host, headers: { ...socket, origin: rebound } },
  'a monitor that imitates a browser': { host, headers: browser, path: '/readyz' },
  'a local page': from('http://localhost:8000'),
  'a local page over IPv6': from('http://[::1]:8000'),
  'a listed page': { ...from(other), cors: ['http://Other.example:80'] },
  'any page with *': { ...from(other), cors: ['*'] },
  'any page with users': { ...post, ...from(other), hasUsers: true },
  'a user of v2': { ...from(other, { authorization: 'Basic x' }), hasUsers: true },
  'a page that a proxy has allowed': from(other, { [checkedByProxyHeader]: '1' }),
  'a browser at an address': { host: '[fd00::1]:2379', headers: browser },
  'a browser at an advertised name': { host: 'm1.example:2379', headers: browser },
  'a browser at a whitelisted name': { host, headers: browser, hostWhitelist: ['other.example'] },
  'a browser at a name in --cors': { host, headers: browser, cors: [rebound] },
  'a browser over TLS': { host, headers: browser, secure: true },
  'a browser behind a proxy that ends TLS': { host, headers: { ...browser, 'sec-fetch-site': 'same-origin' } },
  'the dashboard behind a proxy': { ...post, ...from(other, { 'quorate-dashboard': '1' }) },
  "the dashboard's script behind a proxy": { ...from(other), path: '/ui/index-hKE2v40P.js' },
};
for (const [name, request] of Object.entries(allowed)) test(`allows ${name}`, () => equal(check(request), undefined));
