// Proves: a member that restarts without a quorum serves the dashboard's files and its probes. All other requests wait,
// and succeed when the quorum is back. With TLS, a client that is no browser waits before it has sent anything.
import { deepEqual, equal, match } from 'node:assert/strict';
import { request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { Certificates } from '../../harness/certificates.js';
import { startCluster } from '../../harness/cluster.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

async function restartAlone(t, certificates) {
  const cluster = await startCluster(t, { certificates });
  const [member, other] = cluster.members;
  const tls = certificates?.client('good');
  const ask = (path, body) =>
    new Promise((resolve, reject) => {
      const options = { method: body === undefined ? 'GET' : 'POST', ...tls };
      (tls ? secureRequest : plainRequest)(member.url + path, options, async (response) =>
        resolve({ status: response.statusCode, body: await text(response) }),
      )
        .on('error', reject)
        .end(body);
    });
  await member.connect().put('a', '1');
  await cluster.stop('SIGKILL');
  member.start();
  const callData = () => [
    ask('/version').then(({ status }) => status),
    ask('/v3/kv/range', '{"key":"YQ==","serializable":true}').then(({ status }) => status),
    member
      .connect()
      .get('a', { timeoutMs: 0 })
      .then((found) => found?.text()),
  ];
  return { member, other, tls, ask, callData };
}

test('without TLS', async (t) => {
  const { member, other, ask, callData } = await restartAlone(t);
  const startup = async () => JSON.parse((await ask('/ui/settings.json')).body).startup;
  await waitFor('the member to say what it waits for', () =>
    startup().then(
      (found) => found.voters,
      () => undefined,
    ),
  );
  deepEqual(await startup(), { waitsFor: 'quorum', reached: 1, quorum: 2, voters: 3 });
  match((await ask('/ui/')).body, /<title>/);
  for (const path of ['/livez', '/health', '/health?serializable=true']) {
    const usual = await fetch(`http://127.0.0.1:${member.metricsPort}${path}`);
    deepEqual(await ask(path), { status: usual.status, body: await usual.text() });
  }
  equal((await ask('/health')).status, 503);

  const waiting = callData();
  equal(await Promise.race([...waiting, sleep(1000, 'all wait')]), 'all wait');
  other.start();
  deepEqual(await Promise.all(waiting), [200, 200, '1']);
  equal(await startup(), undefined);
});

test('with TLS', async (t) => {
  const { member, other, tls, callData } = await restartAlone(t, new Certificates(tempDir(t)));
  await waitFor('the member to listen', () => fetch(`http://127.0.0.1:${member.metricsPort}/livez`).catch(() => false));
  const handshakes = [['h2'], ['h2', 'http/1.1'], ['http/1.1']].map((ALPNProtocols) => {
    const socket = connect({ host: '127.0.0.1', port: member.port, ...tls, ALPNProtocols });
    defer(t, () => socket.destroy());
    return new Promise((resolve) =>
      socket.on('secureConnect', () => resolve(socket.alpnProtocol)).on('error', resolve),
    );
  });
  const waiting = [...callData(), ...handshakes];
  // Longer than three election timeouts, and than a request may be held.
  equal(await Promise.race([...waiting, sleep(8000, 'all wait')]), 'all wait');
  other.start();
  deepEqual(await Promise.all(waiting), [200, 200, '1', 'h2', 'h2', 'http/1.1']);
});
