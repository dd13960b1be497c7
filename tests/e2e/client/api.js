/**
 * `node tests/e2e/client/api.js`: tests our client with a Go etcd.
 *
 * The client's own tests run against it. On a member of each kind, Go programs and ours contend for the same lock and the
 * same election.
 */

import { startMember } from '../../harness/member.js';
import { ownTests } from '../../harness/own-tests.js';
import { goProgram } from '../../harness/programs.js';
import { processScope } from '../../harness/scope.js';
import { Verdict } from '../../harness/verdict.js';
import { contend } from './contend.js';

const verdict = new Verdict();
for (const kind of ['etcd', 'quorate']) {
  const server = await startMember(processScope, { program: kind });
  verdict.add(
    `one holder at a time, of locks and elections on ${kind}`,
    await contend(goProgram('cluster/contend'), server.port),
  );
  await server.stop();
}

verdict.add("the client's own tests with a Go etcd", await ownTests(['client'], { TESTED_ETCD: goProgram('etcd') }));

verdict.end('client');
