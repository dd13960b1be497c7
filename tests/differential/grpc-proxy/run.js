/**
 * `node tests/differential/grpc-proxy/run.js [--clients=10000] [--seed=7] [--sequences=500] [NAME...]`: `quorate grpc-proxy` beside
 * that of Go etcd, for real clients and for crowds.
 */
import { parseArgs } from 'node:util';
import { tour } from '../../e2e/clients/tour.js';
import { startMember } from '../../harness/member.js';
import { testScenarios } from '../../harness/scenarios.js';
import { tempDir } from '../../harness/scope.js';
import { beside, twin } from './beside.js';
import { commandLines } from './command-lines.js';
import { crowd } from './crowd.js';
import { hung } from './hung.js';
import { load } from './load.js';
import { startProxy } from './proxies.js';

/** Real clients use the proxy as if it were a member. */
async function tours(t) {
  const proxy = await startProxy(t, 'quorate', { endpoint: (await startMember(t)).endpoint });
  await tour(proxy.endpoint, tempDir(t));
}

const scenarios = { 'command lines': commandLines, tours, twin, beside, hung, crowd, load };

const number = { type: 'string' };
const { values, positionals: wanted } = parseArgs({
  allowPositionals: true,
  options: { clients: number, seed: number, sequences: number },
});
const options = Object.fromEntries(Object.entries(values).map(([name, value]) => [name, Number(value)]));
testScenarios(
  Object.fromEntries(Object.entries(scenarios).map(([name, play]) => [name, (t) => play(t, options)])),
  wanted,
);
