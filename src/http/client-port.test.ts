// Proves: the client port sends the same responses as etcd 3.7.1, which were recorded.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { allowAllGuard } from '../auth/guard.js';
import { noBytes, text } from '../base/bytes.js';
import { silentLogger } from '../base/logger.js';
import { type AccessRules, withAccess } from './access.js';
import { type ClientPort, clientPort, metricsPort } from './client-port.js';
import { buffered, type Serve } from './exchange.js';
import { ask as askValue } from './fixtures/value-exchange.js';
import { HealthCounters } from './health.js';
import type { HealthProbe } from './health-probe.js';
import { type HttpRequest, type HttpResponse, okEmpty } from './message.js';

/** A member whose state the test sets. */
class Probe implements HealthProbe {
  alarmsRaised: number[] = [];
  leader = true;
  learner = false;
  readError: string | undefined;
  reads: string[] = [];

  alarms(): readonly number[] {
    return this.alarmsRaised;
  }

  hasLeader(): boolean {
    return this.leader;
  }

  isLearner(): boolean {
    return this.learner;
  }

  probeLeader(done: (error: string | undefined) => void): void {
    done(undefined);
  }

  read(consistency: string, done: (error: string | undefined) => void): void {
    this.reads.push(consistency);
    done(consistency === 'linearizable' ? this.readError : undefined);
  }
}

const anyone: AccessRules = { cors: ['*'], hostWhitelist: ['*'] };

function portOf(probe: HealthProbe): ClientPort {
  return {
    probe,
    health: new HealthCounters(),
    log: silentLogger,
    guard: allowAllGuard,
    versions: () => ({ cluster: '3.7.0', storage: '3.7.0' }),
    clientUrls: () => [],
    gzip: undefined,
    debug: undefined,
    families: () => [],
    vars: () => ({ 'raft.status': { id: 'a', term: 2 }, cmdline: ['quorate'] }),
  };
}

function request(method: string, target: string, change: Partial<HttpRequest> = {}): HttpRequest {
  const [path = '', query = ''] = target.split('?');
  return { method, path, query, host: '127.0.0.1:2379', headers: {}, body: noBytes, secure: false, ...change };
}

function ask(serve: Serve, req: HttpRequest): HttpResponse & { readonly body: string } {
  const responses: HttpResponse[] = [];
  askValue(serve, req, (response) => responses.push(response));
  equal(responses.length, 1);
  const { status, headers, body } = responses[0] as HttpResponse;
  const { 'Content-Length': length, ...others } = headers;
  equal(Number(length), body.length);
  return { status, headers: others, body: typeof body === 'string' ? body : text(body) };
}

const get = (probe: HealthProbe, target: string): HttpResponse =>
  ask(clientPort(portOf(probe), anyone), request('GET', target));

const recorded: readonly (readonly [string, string, number, Readonly<Record<string, string>>, string])[] = [
  [
    'GET',
    '/version',
    200,
    { 'Content-Type': 'application/json' },
    '{"etcdserver":"3.7.5","etcdcluster":"3.7.0","storage":"3.7.0"}',
  ],
  [
    'POST',
    '/version',
    405,
    { Allow: 'GET', 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    'Method Not Allowed\n',
  ],
  ['GET', '/health', 200, { 'Content-Type': 'text/plain; charset=utf-8' }, '{"health":"true","reason":""}'],
  [
    'GET',
    '/health?serializable=true&exclude=NOSPACE',
    200,
    { 'Content-Type': 'text/plain; charset=utf-8' },
    '{"health":"true","reason":""}',
  ],
  [
    'PUT',
    '/health',
    405,
    { Allow: 'GET', 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    'Method Not Allowed\n',
  ],
  ['GET', '/livez', 200, { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' }, 'ok\n'],
  [
    'GET',
    '/livez?verbose',
    200,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    '[+]serializable_read ok\nok\n',
  ],
  [
    'GET',
    '/readyz?verbose&exclude=foo&exclude=non_learner',
    200,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    '[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\nok\n',
  ],
  [
    'GET',
    '/readyz/data_corruption',
    200,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    'ok\n',
  ],
  [
    'GET',
    '/readyz/data_corruption?verbose',
    200,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    '[+]data_corruption ok\nok\n',
  ],
  [
    'GET',
    '/readyz/foo',
    404,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    '404 page not found\n',
  ],
  [
    'GET',
    '/livez/',
    404,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    '404 page not found\n',
  ],
  [
    'GET',
    '/',
    404,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    '404 page not found\n',
  ],
  [
    'GET',
    '/v2/keys',
    404,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    '404 page not found\n',
  ],
  ['OPTIONS', '/nope', 200, {}, ''],
  ['OPTIONS', '/version', 200, {}, ''],
  [
    'POST',
    '/readyz',
    405,
    { Allow: 'GET', 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    'Method Not Allowed\n',
  ],
  [
    'GET',
    '/health/',
    404,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    '404 page not found\n',
  ],
  [
    'GET',
    '//version',
    307,
    { 'Content-Type': 'text/html; charset=utf-8', Location: '/version' },
    '<a href="/version">Temporary Redirect</a>.\n\n',
  ],
  [
    'GET',
    '/version/x',
    404,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    '404 page not found\n',
  ],
  [
    'GET',
    '/debug/pprof/',
    404,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    '404 page not found\n',
  ],
  [
    'GET',
    '/debug/vars/',
    404,
    { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    '404 page not found\n',
  ],
];

for (const [method, target, status, headers, body] of recorded) {
  test(`${method} ${target}`, () => {
    const response = ask(clientPort(portOf(new Probe()), anyone), request(method, target));
    const own = Object.entries(response.headers).filter(([name]) => !name.startsWith('Access-Control'));
    equal(response.status, status);
    equal(response.headers['Access-Control-Allow-Origin'], '*');
    deepEqual(Object.fromEntries(own), headers);
    equal(response.body.length === 0 ? '' : response.body, body);
  });
}

test('an alarm makes /health false unless it is excluded', () => {
  const probe = new Probe();
  probe.alarmsRaised = [2];
  const response = get(probe, '/health');
  equal(response.status, 503);
  equal(response.body, '{"health":"false","reason":"ALARM CORRUPT"}\n');
  equal(get(probe, '/health?exclude=CORRUPT').status, 200);
  equal(get(probe, '/health?exclude=corrupt').status, 503);
});

test('without a leader /health is false, unless a serializable read is enough', () => {
  const probe = new Probe();
  probe.leader = false;
  equal(get(probe, '/health').body, '{"health":"false","reason":"RAFT NO LEADER"}\n');
  equal(get(probe, '/health?serializable=true').status, 200);
  deepEqual(probe.reads, ['serializable']);
});

test('a failed read is named', () => {
  const probe = new Probe();
  probe.readError = 'etcdserver: request timed out';
  equal(get(probe, '/health').body, '{"health":"false","reason":"RANGE ERROR:etcdserver: request timed out"}\n');
  const ready = get(probe, '/readyz');
  equal(ready.status, 503);
  equal(
    ready.body,
    '[+]data_corruption ok\n[+]serializable_read ok\n[-]linearizable_read failed: etcdserver: request timed out\n[+]non_learner ok\n\n',
  );
  equal(get(probe, '/readyz?exclude=linearizable_read').body, 'ok\n');
  equal(get(probe, '/livez').status, 200);
});

test('a learner or a corrupt member is not ready', () => {
  const probe = new Probe();
  probe.learner = true;
  probe.alarmsRaised = [2];
  equal(get(probe, '/readyz/non_learner').body, '[-]non_learner failed: not supported for learner\n\n');
  equal(get(probe, '/readyz/data_corruption').body, '[-]data_corruption failed: alarm activated: CORRUPT\n\n');
});

test('/version before the cluster has decided on a version', () => {
  const port = { ...portOf(new Probe()), versions: () => ({ cluster: undefined, storage: undefined }) };
  const response = ask(clientPort(port, anyone), request('GET', '/version'));
  equal(response.body, '{"etcdserver":"3.7.5","etcdcluster":"not_decided","storage":"unknown"}');
});

test('/debug/vars', () => {
  equal(get(new Probe(), '/debug/vars').body, '{\n"cmdline": ["quorate"],\n"raft.status": {"id":"a","term":2}\n}\n');
});

test('health checks are counted in the metrics; metrics sockets serve only metrics and health', () => {
  const handler = metricsPort(portOf(new Probe()), anyone);
  ask(handler, request('GET', '/health'));
  ask(handler, request('GET', '/livez'));
  const metrics = ask(handler, request('POST', '/metrics'));
  match(String(metrics.body), /^etcd_server_health_success 1$/m);
  match(
    String(metrics.body),
    /^etcd_server_healthchecks_total\{name="serializable_read",status="success",type="livez"\} 1$/m,
  );
  equal(ask(handler, request('GET', '/version')).status, 404);
  equal(metrics.headers['Access-Control-Allow-Origin'], undefined);
});

const withUsers = { hasUsers: () => true, clientUrls: () => [] };
const echo = buffered((_, respond) => respond(okEmpty));

test('unknown host names are refused without TLS', () => {
  const handler = withAccess({ cors: ['*'], hostWhitelist: ['good', '::1'] }, withUsers, silentLogger, echo);
  const bad = ask(handler, request('GET', '/', { host: 'evil:2379' }));
  equal(bad.status, 421);
  match(String(bad.body), /^\netcd received your request, but the Host header was unrecognized\./);
  match(String(bad.body), /--host-whitelist "evil"\n/);
  equal(bad.headers['Access-Control-Allow-Origin'], undefined);
  for (const host of ['good', 'good:1', '[::1]:2379']) equal(ask(handler, request('GET', '/', { host })).status, 200);
  equal(ask(handler, request('GET', '/', { host: 'evil', secure: true })).status, 200);
});

test('only listed origins are allowed', () => {
  const handler = withAccess({ cors: ['http://a:1'], hostWhitelist: ['*'] }, withUsers, silentLogger, echo);
  const from = (origin: string) => ask(handler, request('GET', '/', { headers: { origin } })).headers;
  equal(from('http://a:1')['Access-Control-Allow-Origin'], 'http://a:1');
  equal(from('http://b:1')['Access-Control-Allow-Origin'], undefined);
});

test("a certificate's name counts for another site only if --cors names it", () => {
  const named = buffered(({ commonName = 'nobody' }, respond) => respond({ ...okEmpty, body: commonName }));
  const handler = withAccess({ ...anyone, cors: ['*', 'https://admin'] }, withUsers, silentLogger, named);
  const userOf = (headers: Record<string, string>) =>
    ask(handler, request('GET', '/', { headers, commonName: 'root' })).body;
  equal(userOf({}), 'root');
  equal(userOf({ origin: 'https://127.0.0.1:2379' }), 'root');
  equal(userOf({ origin: 'https://admin', 'sec-fetch-site': 'cross-site' }), 'root');
  equal(userOf({ origin: 'https://other' }), 'nobody');
  equal(userOf({ 'sec-fetch-site': 'same-origin', 'quorate-dashboard': '1' }), 'root');
  for (const site of ['same-site', 'none', 'same-origin']) equal(userOf({ 'sec-fetch-site': site }), 'nobody');
});

test('old gateway paths are rewritten', () => {
  const seen: string[] = [];
  const handler = withAccess(anyone, withUsers, silentLogger, (exchange) => {
    seen.push(exchange.head.path);
    return echo(exchange);
  });
  ask(handler, request('POST', '/v3beta/kv/put'));
  deepEqual(seen, ['/v3/kv/put']);
});
