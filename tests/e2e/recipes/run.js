/**
 * `node tests/e2e/recipes/run.js [--turns N]`: recipes that Go programs and ours share, and all recipes on a Go etcd.
 *
 * On a member of each kind, Go programs and ours take turns, and some are killed. Then the tests of the recipes run against
 * secured members of both kinds.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { freePort, startServer } from '../../../bench/servers.js';
import { ownTests } from '../../harness/own-tests.js';
import { goProgram } from '../../harness/programs.js';
import { Verdict } from '../../harness/verdict.js';
import { contend } from './contest.js';
import { startSecured } from './secured.js';

const { values } = parseArgs({ options: { turns: { type: 'string', default: '200' } } });
const work = mkdtempSync(join(tmpdir(), 'quorate-recipes-'));

const verdict = new Verdict();
for (const kind of ['etcd', 'quorate']) {
  const ports = { port: await freePort(), peerPort: await freePort() };
  const server = await startServer(kind, { dir: join(work, kind), ...ports });
  verdict.add(
    `Go programs and ours take turns on ${kind}`,
    await contend(goProgram('recipes'), server.port, Number(values.turns)),
  );
  await server.stop();

  const secured = await startSecured(kind, { dir: join(work, `${kind}-secured`) });
  // One file after the other, because each empties the cluster first.
  const tested = ownTests(['recipes'], { TESTED_CLUSTER: JSON.stringify(secured.access) }, ['--test-concurrency=1']);
  verdict.add(`all recipes with TLS and a user, on ${kind}`, await tested);
  await secured.server.stop();
}

rmSync(work, { recursive: true, force: true });
verdict.end('recipes');
