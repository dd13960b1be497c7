// Proves, under a real limit of 256 MiB: hundreds of idle HTTPS clients stay connected, and can all upload at once.
import { equal, ok } from 'node:assert/strict';
import { Agent, request } from 'node:https';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createSecureContext } from 'node:tls';
import { Certificates } from '../../harness/certificates.js';
import { ControlGroup } from '../../harness/control-group.js';
import { Member } from '../../harness/member.js';
import { requireRoot } from '../../harness/root.js';
import { defer, tempDir } from '../../harness/scope.js';

requireRoot('for control groups');
const limitBytes = 256 << 20;

/** A transaction that carries this many bytes, and stores nothing. */
const uploadOf = (bytes: number): Buffer =>
  Buffer.from(JSON.stringify({ compare: [{ key: 'YQ==', target: 'VALUE', value: btoa('x'.repeat(bytes)) }] }));

/** Resolves to the status, or to the code of the connection's error. */
const post = (url: string, agent: Agent, body: Buffer) =>
  new Promise<number | string | undefined>((resolve) => {
    request(`${url}/v3/kv/txn`, { method: 'POST', agent }, (response) => {
      response
        .on('close', () => resolve(response.statusCode))
        .on('error', () => {})
        .resume();
    })
      .on('error', (error: NodeJS.ErrnoException) => resolve(error.code))
      .end(body);
  });

for (const count of [600, 950])
  test(`of ${count} idle HTTPS clients, at least 600 stay connected, and then upload together`, async (t) => {
    const certificates = new Certificates(tempDir(t));
    const member = await Member.create(t, { certificates });
    const group = new ControlGroup(t, 'memory', member);
    group.limitMemory(limitBytes);
    group.countSockets();
    await member.start().ready();
    const secureContext = createSecureContext(certificates.client('good'));
    const agents = Array.from({ length: count }, () => new Agent({ secureContext, keepAlive: true }));
    defer(t, () => agents.map((agent) => agent.destroy()));
    for (const agent of agents) await post(member.url, agent, uploadOf(10));
    const connected = agents.filter(({ freeSockets }) => Object.keys(freeSockets).length > 0);
    ok(connected.length >= 600, `${connected.length} are connected`);

    let peakBytes = 0;
    const timer = setInterval(() => {
      const { anonymousBytes, socketBytes } = group.usage;
      peakBytes = Math.max(peakBytes, anonymousBytes + socketBytes);
    }, 20);
    defer(t, () => clearInterval(timer));
    const idleBytes = group.usage.anonymousBytes;
    const body = uploadOf(200_000);
    const outcomes = new Map<unknown, number>();
    const upload = async (agent: Agent) => {
      for (let status: unknown = 503; status === 503; await sleep(1000)) {
        status = await post(member.url, agent, body);
        outcomes.set(status, (outcomes.get(status) ?? 0) + 1);
      }
    };
    await Promise.all(connected.map(upload));
    t.diagnostic(
      `${connected.length}: ${idleBytes >> 20} MiB when idle, ${peakBytes >> 20} at the peak; ${JSON.stringify([...outcomes])}`,
    );
    ok(member.process?.isRunning, 'it was killed');
    equal(outcomes.get(200), connected.length);
    ok(peakBytes <= limitBytes, 'version 2 of control groups would have killed it');
  });
