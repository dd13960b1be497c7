// @ts-check
/** The load balancers in front of a cluster. Each function resolves to the port that its clients use. */
import { ok } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../../../harness/member.js';
import { pageOf } from '../../../harness/page.js';
import { startProcess } from '../../../harness/processes.js';
import { commandOf, root } from '../../../harness/programs.js';
import { tempDir } from '../../../harness/scope.js';
import { waitFor } from '../../../harness/wait.js';

/** @import { Member } from '../../../harness/member.js' */
/** @import { Command } from '../../../harness/programs.js' */
/** @import { Scope } from '../../../harness/scope.js' */

/** @typedef {{ scope: Scope, program: string, members: readonly Member[], logs: string }} Backends */

/**
 * The TCP gateway of the same program as the members.
 *
 * @param {Backends} backends
 */
export async function startGateway(backends) {
  const port = await freePort();
  const flags = [`--listen-addr=127.0.0.1:${port}`, `--endpoints=${backends.members.map(({ endpoint }) => endpoint)}`];
  return serving(backends, 'gateway', commandOf(backends.program, 'gateway', 'start', ...flags), port);
}

/**
 * HAProxy with the manual's configuration. Without `checksReadiness`, its check only connects.
 *
 * @param {Backends} backends
 * @param {boolean} checksReadiness
 */
export async function startHaproxy(backends, checksReadiness) {
  const page = readFileSync(join(root, 'docs', 'how-to', 'monitoring.md'), 'utf8');
  const printed = /^### Behind a load balancer$.*?^```\w*\n(.*?)^```$/ms.exec(page)?.[1];
  ok(printed?.includes('/readyz'), 'the manual has a configuration for HAProxy');
  const port = await freePort();
  const config = (printed ?? '')
    .replace(/bind \S+/, `bind 127.0.0.1:${port}`)
    .replace(/10\.0\.0\.(\d):2379/g, (_, number) => backends.members[number - 1]?.endpoint ?? '')
    .replace(/.*option httpchk.*\n/, (line) => (checksReadiness ? line : ''));
  const file = join(tempDir(backends.scope), 'haproxy.cfg');
  writeFileSync(file, config);
  return serving(backends, checksReadiness ? 'haproxy' : 'haproxy-plain', ['haproxy', '-db', '-f', file], port);
}

/**
 * @param {Backends} backends
 * @param {string} name
 * @param {Command} command
 * @param {number} port
 */
async function serving({ scope, logs }, name, command, port) {
  const balancer = startProcess(scope, command, { logFile: join(logs, `${name}.log`) });
  await waitFor(name, () => {
    ok(balancer.isRunning, balancer.tail);
    return pageOf(port, '/version', 2000);
  });
  return port;
}
