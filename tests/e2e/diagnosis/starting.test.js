// Proves: a member that restarts without a quorum serves the dashboard's files and its probes, with and without TLS.
// All other requests wait, and succeed when the quorum is back.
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

for (const isSecure of [false, true])
  test(isSecure ? 'with TLS' : 'without TLS', async (t) => {
    const certificates = isSecure ? new Certificates(tempDir(t)) : undefined;
    const cluster = await startCluster(t, { certificates });
    const [member, other] = cluster.members;
    const tls = certificates?.client('good');
    const ask = (path, body) =>
      new Promise((resolve, reject) => {
        const options = { method: body === undefined ? 'GET' : 'POST', ...tls };
        (isSecure ? secureRequest : plainRequest)(member.url + path, options, async (response) =>
          resolve({ status: response.statusCode, body: await text(response) }),
        )
          .on('error', reject)
          .end(body);
      });
    await member.connect().put('a', '1');
    await cluster.stop('SIGKILL');
    member.start();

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

    const waiting = [
      ask('/version').then(({ status }) => status),
      ask('/v3/kv/range', '{"key":"YQ==","serializable":true}').then(({ status }) => status),
      member
        .connect()
        .get('a')
        .then((found) => found?.text()),
    ];
    if (isSecure) {
      // The TCP gateway takes a handshake for HTTP/2 to mean that the member serves.
      const socket = connect({ host: '127.0.0.1', port: member.port, ...tls, ALPNProtocols: ['h2'] });
      defer(t, () => socket.destroy());
      waiting.push(
        new Promise((resolve) => socket.on('secureConnect', () => resolve(socket.alpnProtocol)).on('error', resolve)),
      );
    }
    equal(await Promise.race([...waiting, sleep(1000, 'all wait')]), 'all wait');
    other.start();
    deepEqual(await Promise.all(waiting), [200, 200, '1', ...(isSecure ? ['h2'] : [])]);
    equal(await startup(), undefined);
  });
