/**
 * `node tests/e2e/recipes/run.js [--turns N]`: recipes that Go programs and ours share, and all recipes on a Go etcd.
 *
 * On a member of each kind, Go programs and ours take turns, and some are killed. Then the tests of the recipes run against
 * secured members of both kinds.
 */
import { parseArgs } from 'node:util';
import { startMember } from '../../harness/member.js';
import { ownTests } from '../../harness/own-tests.js';
import { goProgram } from '../../harness/programs.js';
import { processScope } from '../../harness/scope.js';
import { Verdict } from '../../harness/verdict.js';
import { contend } from './contest.js';
import { startSecured } from './secured.js';

const { values } = parseArgs({ options: { turns: { type: 'string', default: '200' } } });

const verdict = new Verdict();
for (const kind of ['etcd', 'quorate']) {
  const server = await startMember(processScope, { program: kind });
  verdict.add(
    `Go programs and ours take turns on ${kind}`,
    await contend(goProgram('recipes'), server.port, Number(values.turns)),
  );
  await server.stop();

  const secured = await startSecured(kind);
  // One file after the other, because each empties the cluster first.
  const tested = ownTests(['recipes'], { TESTED_CLUSTER: JSON.stringify(secured.access) }, ['--test-concurrency=1']);
  verdict.add(`all recipes with TLS and a user, on ${kind}`, await tested);
  await secured.server.stop();
}

verdict.end('recipes');
