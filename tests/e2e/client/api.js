/**
 * `node tests/e2e/client/api.js`: tests our client with a Go etcd.
 *
 * The client's own tests run against it. On a member of each kind, Go programs and ours contend for the same lock and the
 * same election. And clusters of both kinds lose members while clients watch, write and lock.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort, startServer } from '../../../bench/servers.js';
import { ownTests } from '../../harness/own-tests.js';
import { goProgram } from '../../harness/programs.js';
import { Verdict } from '../../harness/verdict.js';
import { contend } from './contend.js';
import { failover } from './failover.js';

const work = mkdtempSync(join(tmpdir(), 'quorate-client-'));

const verdict = new Verdict();
for (const kind of ['etcd', 'quorate']) {
  const port = await freePort();
  const options = { dir: join(work, kind), port, peerPort: await freePort() };
  const server = await startServer(kind, options);
  verdict.add(
    `one holder at a time, of locks and elections on ${kind}`,
    await contend(goProgram('cluster/contend'), port),
  );
  await server.stop();
  verdict.add(`changes and locks while members of a cluster are killed, on ${kind}`, await failover(kind, work));
}

verdict.add("the client's own tests with a Go etcd", await ownTests(['client'], { TESTED_ETCD: goProgram('etcd') }));

rmSync(work, { recursive: true, force: true });
verdict.end('client');
