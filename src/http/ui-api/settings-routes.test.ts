// Proves: a changed setting acts at once and ends on time, history is shortened only with consent, a temporary limit has
// the exemptions of a quota rule, and only root can change anything, never through another site's page.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes, text, utf8 } from '../../base/bytes.js';
import type { Logger } from '../../base/logger.js';
import { Auth, Cluster, KV, Lease, Maintenance } from '../../gen/etcdserverpb/rpc_pb.js';
import { LineLogger } from '../../host/logging/logger.js';
import type { MemberOptions } from '../../member/config/options.js';
import { rulesFromYaml } from '../../quotas/rules.js';
import { MemoryServers } from '../../server/fixtures/memory-servers.js';
import type { ServerOptions } from '../../server/server.js';
import { ask } from '../fixtures/value-exchange.js';
import type { HttpRequest, HttpResponse } from '../message.js';
import { changesPath } from './settings-routes.js';
import type { Setting } from './views.js';

function started(options: Partial<MemberOptions> = {}, quotas?: ServerOptions['quotas']) {
  const lines: Record<string, string>[] = [];
  const log: Logger = LineLogger.to([{ write: (line) => void lines.push(JSON.parse(line)) }], 'info', 'json');
  const servers = new MemoryServers(1, options, undefined, { log, quotas });
  const http = (head: Partial<HttpRequest>) => {
    const request = {
      method: 'POST',
      path: changesPath,
      query: '',
      host: 'localhost',
      headers: {},
      secure: false,
      ...head,
    };
    const responses: HttpResponse[] = [];
    ask(servers.member(1).server.http.client, { body: noBytes, ...request }, (response) => responses.push(response));
    servers.until(() => responses.length > 0, 'a response');
    const { status, body } = responses[0] as HttpResponse;
    return { status, body: typeof body === 'string' ? body : text(body) };
  };
  const send = (query: string, head: Partial<HttpRequest> = {}) => http({ query: `member=1&${query}`, ...head });
  const change = (query: string, head: Partial<HttpRequest> = {}) => {
    const { status, body } = send(query, head);
    equal(status, 200, body);
    return JSON.parse(body).effects;
  };
  const changed = (): Setting[] =>
    JSON.parse(http({ method: 'GET', path: '/quorate/configuration' }).body).members[0].told.filter(
      (setting: Setting) => 'remainingMs' in setting,
    );
  // Through the JSON gateway, because the transports measure how long a call takes.
  const put = (key = 'a', authorization?: string) => {
    const headers = authorization === undefined ? {} : { authorization };
    equal(http({ path: '/v3/kv/put', headers, body: utf8(JSON.stringify({ key: btoa(key) })) }).status, 200);
  };
  /** Sends 20 reads at once, and returns the errors. */
  const flood = (token?: string) => {
    const calls = Array.from({ length: 20 }, () => servers.call(1, KV.method.range, { key: utf8('a') }, token));
    servers.until(() => calls.every(({ ended }) => ended), 'the reads');
    return calls.flatMap(({ error }) => error || []);
  };
  const logged = (message: string) => lines.filter(({ msg }) => msg === message);
  return { servers, log, http, send, change, changed, put, flood, logged };
}

const periodic = (retentionMs: number) => ({ autoCompaction: { mode: 'periodic', retentionMs } as const });

test('a log level lasts for its time, logs requests meanwhile, and enables no profiling', () => {
  const { servers, log, http, change, changed, put, logged } = started();
  equal(change('set=log-level=DEBUG&for=10s')[0].permanent, '--log-level=debug');
  put();
  equal(logged('request stats').length, 1);
  equal(http({ method: 'GET', path: '/debug/pprof/heap' }).status, 404);
  servers.pass(9000);
  const [setting] = changed();
  deepEqual([log.level, setting?.value], ['debug', '"debug"']);
  ok(Number(setting?.remainingMs) > 800 && Number(setting?.remainingMs) <= 1000);
  servers.pass(1100);
  equal(log.level, 'info');
  put();
  deepEqual([logged('request stats').length, changed()], [1, []]);
  equal(logged('a changed setting has ended')[0]?.by, 'timeout');
});

test('a second change replaces the first and its time, and ends at the value of the start', () => {
  const { servers, log, change } = started();
  change('set=log-level=debug&for=1s');
  change('set=log-level=warn&for=3s');
  servers.pass(2000);
  equal(log.level, 'warn');
  servers.pass(1100);
  equal(log.level, 'info');
});

test('a level that a signal has set is shown, outlasts an earlier change, and can be reset', () => {
  const { servers, log, change, changed } = started();
  change('set=log-level=warn&for=1s');
  log.level = 'debug';
  servers.pass(2000);
  deepEqual([log.level, changed()[0]?.remainingMs], ['debug', null]);
  change('reset=*');
  deepEqual([log.level, changed()], ['info', []]);
});

test('lower thresholds log requests that are otherwise fast enough', () => {
  const { servers, change, put, logged } = started();
  servers.member(1).diskMs = 30;
  // Applying a put takes 5 ms.
  const { store } = servers.member(1).assembled;
  store.sizes = {
    resized() {
      servers.nowMs += 5;
    },
  };
  const counts = () => {
    put();
    return ['request stats', 'apply request took too long'].map((message) => logged(message).length);
  };
  deepEqual(counts(), [0, 0]);
  change('set=warning-unary-request-duration=15ms&set=warning-apply-duration=1ms&for=2s');
  deepEqual(counts(), [1, 1]);
  equal(logged('apply request took too long')[0]?.['expected-duration'], '1ms');
  servers.pass(2100);
  deepEqual(counts(), [1, 1]);
});

test('a restart ends every change', () => {
  const { servers, change, changed, flood } = started(periodic(1000));
  change('set=auto-compaction-retention=0&set=ip:127.0.0.1=1&for=1h');
  servers.member(1).restart();
  servers.untilLeader();
  deepEqual([changed(), flood()], [[], []]);
});

test('a longer retention keeps history until its time is up', () => {
  for (const retention of ['0', '1h']) {
    const { servers, change, put } = started(periodic(1000));
    const { store } = servers.member(1).assembled;
    equal(change(`set=auto-compaction-retention=${retention}&for=5s`)[0].shortening, '');
    const compacted = store.compactedRevision;
    put();
    put();
    servers.pass(4800);
    equal(store.compactedRevision, compacted);
    servers.pass(2000);
    equal(store.compactedRevision, 3);
  }
});

test('a shorter retention needs consent, also for a reset, and deletes nothing after its time', () => {
  const { servers, send, change, changed, put } = started(periodic(20_000));
  const { store } = servers.member(1).assembled;
  put();
  servers.pass(5000);
  const shorter = 'set=log-level=warn&set=auto-compaction-retention=1s&for=1s';
  match(send(shorter).body, /shortening the retention from 20s to 1s needs consent/);
  equal(send(`${shorter}&shorten=false`).status, 422);
  equal(change(`${shorter}&shorten&dry-run`)[1].shortening, 'from 20s to 1s');
  servers.pass(1000);
  deepEqual([changed(), store.compactedRevision < 2], [[], true]);
  change(`${shorter}&shorten`);
  servers.pass(500);
  put();
  servers.pass(5000);
  equal(store.compactedRevision, 2);
  change('set=auto-compaction-retention=2&for=1h');
  for (const name of ['*', 'auto-compaction-retention']) match(send(`reset=${name}`).body, /from 2h to 20s needs/);
  equal(change('reset=*&shorten')[0].to, '20s');
});

test('an earlier end of a longer retention needs consent, and so does a later end of a shorter one', () => {
  for (const [first, second, cause] of [
    ['0&for=72h', '0&for=1s', /from unlimited to 1h sooner than planned/],
    ['24h&for=72h', '0&for=1h', /from 24h to 1h sooner than planned/],
    ['1m&for=1h', '5m&for=72h', /from 1h to 5m for longer than planned/],
    ['0&for=72h', '0&for=72h'],
    ['24h&for=1h', '0&for=2h'],
    ['1m&for=1h', '1m&for=1s'],
    ['1m&for=1h', '1h&for=2h'],
    ['1h&for=72h', '0&for=1s'],
  ] as const) {
    const { servers, send, change } = started(periodic(3_600_000));
    change(`shorten&set=auto-compaction-retention=${first}`);
    servers.pass(100);
    const query = `set=auto-compaction-retention=${second}`;
    const { status, body } = send(query);
    equal(status, cause ? 422 : 200, `${first}, then ${second}`);
    if (cause) match(body, cause);
    change(`shorten&${query}`);
  }
});

test('turning compaction on shortens the retention, and the mode decides what a number means', () => {
  const effectOf = (options: Partial<MemberOptions>, query: string) => {
    const [effect] = started(options).change(`dry-run&set=auto-compaction-retention=${query}`);
    return [effect.from, effect.to, effect.shortening !== '', effect.endsTooSoon];
  };
  deepEqual(effectOf({}, '24&for=1h'), ['unlimited', '24h', true, true]);
  deepEqual(effectOf({}, '1m&for=1h'), ['unlimited', '1m', true, false]);
  deepEqual(effectOf(periodic(3_600_000), '60m&for=1h'), ['1h', '1h', false, false]);
  const revisions = { autoCompaction: { mode: 'revision', retention: 100 } as const };
  deepEqual(effectOf(revisions, '24&for=1m'), ['100 revisions', '24 revisions', true, true]);
  deepEqual(effectOf(revisions, '200&for=1m'), ['100 revisions', '200 revisions', false, false]);
  match(started(revisions).send('set=auto-compaction-retention=1h&for=1h').body, /a number of revisions/);
});

test('a bad request names its cause, and changes nothing', () => {
  const { send, changed } = started();
  const limits = Array.from({ length: 101 }, (_, i) => `set=user:u${i}=1`).join('&');
  const cases: readonly (readonly [string, RegExp])[] = [
    ['set=log-level=loud', /expected debug, info/],
    ['set=log-level', /expected NAME=VALUE/],
    ['set=enable-pprof=true', /"enable-pprof" cannot be changed while a member runs/],
    ['set=constructor=1', /cannot be changed/],
    ['set=auto-compaction-retention=', /a duration such as 30m/],
    ['set=auto-compaction-retention=-1h', /a duration such as 30m/],
    ['set=auto-compaction-retention=1d', /a duration such as 30m/],
    ['set=warning-apply-duration=2s', /given twice/],
    ['set=warning-unary-request-duration=20', /a duration above 0/],
    ['set=user:a=0', /a whole number above 0/],
    ['set=user:=1', /user is empty/],
    ['set=user:*=1', /no wildcard/],
    ['set=ip:10.0.0.7:2379=1', /without a port/],
    ['reset=log-level', /either set and for, or reset/],
    ['for=2m', /either set and for, or reset/],
    ['dryrun', /unknown parameter "dryrun"/],
    [limits, /at most 100 clients/],
  ];
  for (const [query, cause] of cases) {
    const { status, body } = send(`for=1m&set=warning-apply-duration=1s&${query}`);
    equal(status, 422, query);
    match(body, cause);
  }
  for (const time of ['0', '-1m', '10']) match(send(`set=log-level=warn&for=${time}`).body, /a duration above 0/);
  match(send('reset=loglevel').body, /cannot be changed/);
  deepEqual(changed(), []);
});

test('a limit needs no quotas file, ends on time, and requests pass no gate without one', (t) => {
  const { servers, change, flood } = started();
  const admit = t.mock.method(servers.member(1).server.services.quotaGate, 'admit');
  deepEqual([flood(), admit.mock.callCount()], [[], 0]);
  change('set=ip:10.0.0.7=2&for=1s');
  deepEqual(flood(), []);
  const [{ permanent }] = change('set=ip:::ffff:127.0.0.1=2&for=3s');
  equal(permanent, '{ address: "127.0.0.1", requestsPerSecond: 2 }');
  const errors = flood();
  equal(errors.length, 16);
  match(errors[0] ?? '', /rate limit exceeded: address 127.0.0.1 uses \d+ of 2 \(requestsPerSecond, temporary limit\)/);
  servers.pass(3000);
  admit.mock.resetCalls();
  deepEqual([flood(), admit.mock.callCount()], [[], 0]);
});

test('a limit binds only its user, and not the deletions, renewals and commands of even a flooding root', () => {
  const { servers, send, change, flood } = started();
  servers.enableAuth('ada');
  const token = servers.login(1, 'root');
  const asRoot = { headers: { authorization: token } };
  servers.request(1, Lease.method.leaseGrant, { ID: 1n, TTL: 60n }, token);
  match(send('set=user:bob=1&for=1h', asRoot).body, /there is no user "bob"/);
  change('set=user:ada=1&for=1h', asRoot);
  deepEqual(flood(token), []);
  ok(flood(servers.login(1, 'ada')).some((error) => error.includes('user ada uses')));
  change('set=user:root=1&set=ip:127.0.0.1=1&for=1h', asRoot);
  const flooding = Array.from({ length: 2000 }, () => servers.call(1, KV.method.range, { key: utf8('a') }, token));
  const calls = [
    servers.call(1, Auth.method.authenticate, { name: 'root', password: 'root' }),
    servers.call(1, Cluster.method.memberList, {}, token),
    servers.call(1, Maintenance.method.status, {}, token),
    servers.call(1, KV.method.deleteRange, { key: utf8('a') }, token),
  ];
  const renewal = servers.call(1, Lease.method.leaseKeepAlive, { ID: 1n }, token);
  servers.pass(100);
  deepEqual([...calls.map(({ error }) => error), renewal.responses[0]?.TTL], ['', '', '', '', 60n]);
  equal(change('reset=cert:root&reset=ip:127.0.0.1', asRoot).length, 2);
  servers.pass(1000);
  ok(flooding.filter(({ error }) => error?.includes('rate limit')).length > 1900);
  deepEqual(flood(token), []);
});

test("a limit applies beside the file's rules, keeps their exemptions, and outlasts a change of the file", () => {
  const rulesOf = (requestsPerSecond: string) => {
    const result = rulesFromYaml({ rules: [{ user: 'root', requestsPerSecond, exemptUpdates: ['leader'] }] });
    ok(result.ok);
    return result.value;
  };
  const source = { rules: rulesOf('1000'), fault: undefined };
  const { servers, http, change, flood, put } = started({}, { source });
  servers.enableAuth();
  const token = servers.login(1, 'root');
  put('leader', token);
  const metrics = () =>
    http({ method: 'GET', path: '/metrics' }).body.match(/^quorate_(quota|tenant).*(checksum|rule="0").*/gm);
  const before = metrics();
  change('set=user:root=1&for=1h', { headers: { authorization: token } });
  deepEqual([metrics(), before?.length], [before, 1]);
  source.rules = rulesOf('2000');
  servers.pass(200);
  equal(flood(token).length, 18);
  const updates = Array.from({ length: 20 }, () => servers.call(1, KV.method.put, { key: utf8('leader') }, token));
  servers.pass(100);
  ok(updates.every(({ error }) => error === ''));
});

test('only a POST of root to the named member changes anything, and never one of another site', () => {
  const { servers, log, http, send } = started();
  const query = 'set=log-level=debug&for=1h';
  const pages: readonly Partial<HttpRequest>[] = [
    { headers: { origin: 'https://other.example' } },
    { headers: { origin: 'null' } },
    { headers: { origin: 'http://localhost:3000', 'sec-fetch-site': 'same-site' } },
    { host: 'rebound.example:2379', headers: { origin: 'http://rebound.example:2379' } },
  ];
  for (const page of pages) equal(send(query, page).status, 403);
  equal(send(query, { method: 'GET' }).status, 405);
  for (const member of ['', 'member=2&']) equal(http({ query: member + query }).status, 409);
  servers.enableAuth('ada');
  const as = (name: string, headers = {}) => ({ headers: { authorization: servers.login(1, name), ...headers } });
  equal(send(query).status, 401);
  equal(send(query, as('ada')).status, 403);
  equal(send(query, as('root', { 'sec-fetch-site': 'cross-site' })).status, 403);
  // A browser sends its certificate for the form of any page.
  equal(send(query, { secure: true, commonName: 'root' }).status, 401);
  equal(log.level, 'info');
  equal(send(query, as('root')).status, 200);
  equal(log.level, 'debug');
});
