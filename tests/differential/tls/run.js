/**
 * `node tests/differential/tls/run.js [NAME...]`: TLS between Quorate, Go etcd and clients in four languages.
 *
 * Both kinds of servers must accept and refuse the same clients for the same reasons, and must form a cluster over
 * mutual TLS. Thousands of handshakes that stall or fail must not keep others from being served.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { get } from 'node:https';
import { Worker } from 'node:worker_threads';
import { Certificates } from '../../harness/certificates.js';
import { startMember } from '../../harness/member.js';
import { testScenarios } from '../../harness/scenarios.js';
import { processScope, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { buildClients, renegotiate } from './clients.js';
import { testCluster } from './cluster.js';

const work = tempDir(processScope);
const certificates = new Certificates(work);
const kinds = ['etcd', 'quorate'];
const rejected = 'rejected connection on client endpoint';
const good = certificates.client('good');

/** Asks the client port on a new connection, as a client that the server accepts. */
function isHealthy({ port }) {
  return new Promise((resolve) => {
    const options = { host: '127.0.0.1', port, path: '/health', agent: false, timeout: 300_000, ...good };
    const asked = get(options, (answer) => resolve(answer.resume().statusCode === 200));
    asked.on('timeout', () => asked.destroy()).on('error', () => resolve(false));
  });
}

/**
 * Returns the reasons for which the server refused clients, without the details that only Go gives. Clients that
 * refused the server do not count.
 */
function refusals(server) {
  return server.process
    .logLines(rejected)
    .filter(({ error }) => !/^(remote|local) error/.test(error))
    .map((line) => {
      match(line['remote-addr'], /^127\.0\.0\.1:\d+$/);
      return line.error.replace(/: current time.*|: \[.*\]$| \(possibly because.*/, '');
    });
}

testScenarios({
  async 'clients in four languages'(t) {
    certificates.issueToClients();
    const clients = buildClients(work);
    const cases = ['good', 'expired', 'early', 'revoked', 'foreign', 'self-signed'].map(
      (name) => `${name},${certificates.path(name)},127.0.0.1,`,
    );
    cases.push('none,,127.0.0.1,', `old,${certificates.path('good')},127.0.0.1,1.1`);
    const elsewhere = `elsewhere,${certificates.path('good')},elsewhere,`;
    const reasons = {};
    for (const kind of kinds) {
      const flags = [`--client-crl-file=${certificates.path('revoked.crl')}`];
      const server = await startMember(t, { program: kind, certificates, flags });
      for (const [language, ask] of Object.entries(clients)) {
        const earlier = refusals(server).length;
        const outcomes = await ask(server.endpoint, certificates.path('authority.crt'), ...cases);
        deepEqual(outcomes.match(/^\S+ answered .*HTTP\/1.1 200 OK/gm)?.length, 1, outcomes);
        match(outcomes, /^good answered /m);
        equal(outcomes.match(/^\S+ refused /gm)?.length, cases.length - 1, outcomes);
        const found = () => refusals(server).slice(earlier);
        await waitFor(`${kind} to log each refusal of ${language}`, () => found().length >= cases.length - 1);
        reasons[language] = { ...reasons[language], [kind]: found().sort() };
        match(await ask(server.endpoint, certificates.path('authority.crt'), elsewhere), /^elsewhere refused /);
      }
      await server.stop();
    }
    for (const [language, { etcd, quorate }] of Object.entries(reasons)) deepEqual(quorate, etcd, language);
  },

  async renegotiation(t) {
    for (const kind of kinds) {
      const server = await startMember(t, { program: kind, certificates });
      match(await renegotiate(server.endpoint, certificates), /no renegotiation|unexpected message/);
      ok(await isHealthy(server));
      await server.stop();
    }
  },

  'a cluster of both kinds': (t) => testCluster(t, certificates),

  async 'handshakes by the thousand'(t) {
    const server = await startMember(t, { program: 'quorate', certificates });
    /** Requests on new connections, one after the other. */
    const delays = async (isEnough) => {
      const all = [];
      while (!isEnough(all.length)) {
        const beganMs = performance.now();
        ok(await isHealthy(server), 'another client is served');
        all.push(performance.now() - beganMs);
      }
      return all.sort((a, b) => a - b);
    };
    const p99 = (sorted) => `${sorted[Math.floor(sorted.length * 0.99)].toFixed(1)} ms`;
    const alone = await delays((count) => count === 500);
    let isOver = false;
    const crowd = new Worker(new URL('./crowd.js', import.meta.url), { workerData: server.port });
    crowd.on('exit', () => {
      isOver = true;
    });
    const meanwhile = await delays(() => isOver);
    console.log(
      `  ${meanwhile.length} requests were answered in the meantime, p99 ${p99(meanwhile)} (alone ${p99(alone)})`,
    );
    // Only then have all log lines arrived.
    await server.stop();
    const lines = server.process.logLines(rejected);
    ok(lines.length >= 100, `${lines.length} log lines for 3000 refusals`);
    // Of equal lines within a second, the first 100 are written, and then every 100th. Two such spans may overlap one
    // second of the clock.
    const perSecond = new Map();
    for (const second of lines.map(({ ts }) => ts.slice(0, 19)))
      perSecond.set(second, (perSecond.get(second) ?? 0) + 1);
    ok(Math.max(...perSecond.values()) <= 2 * (100 + 3000 / 100), [...perSecond].join(' '));
  },
});
