/**
 * `node tests/differential/gateway/run.js [--seed 1] [--requests 3000]`
 *
 * Sends the same HTTP requests to the JSON gateways of a Go etcd and a Quorate member, and compares the responses. Then
 * runs real clients.
 */
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Random } from '../../../dist/base/random.js';
import { outputOf } from '../../harness/processes.js';
import { processScope, tempDir } from '../../harness/scope.js';
import { startTwin } from '../twin/members.js';
import { ask } from './client.js';
import { difference } from './compare.js';
import { askHalfClosed } from './half-closed.js';
import { Draw, drawRequest, spelledPaths } from './requests.js';
import { watchAcrossRestarts } from './restart.js';
import { secured } from './secured.js';
import { fill, requestOf, streams, watchOverWebSocket } from './streams.js';
import { takeTour } from './tour.js';

const { values: options } = parseArgs({
  options: { seed: { type: 'string', default: '1' }, requests: { type: 'string', default: '3000' } },
});

const work = tempDir(processScope);
const [etcd, quorate] = await Promise.all(['etcd', 'quorate'].map((program) => startTwin(processScope, program)));

let compared = 0;
let failed = 0;

async function compare(request, name) {
  const [one, other] = [await ask(etcd.port, request), await ask(quorate.port, request)];
  const { method = 'POST', path, headers, pieces = [] } = request;
  const body = JSON.stringify(Buffer.concat(pieces).toString().slice(0, 1000));
  judge(one, other, `${name}: ${method} ${path} ${JSON.stringify(headers ?? {})} ${body}`);
}

/**
 * A proclamation without a lease gets one of 60 seconds, and may put a key with it. On a busy machine, that would expire
 * during the comparison, and not in the same moment on both servers.
 */
async function revokeDrawnLeases(port) {
  const post = (path, body) => ask(port, { path, pieces: [Buffer.from(JSON.stringify(body))] });
  const { leases = [] } = JSON.parse((await post('/v3/lease/leases', {})).body);
  for (const { ID } of leases) if (/^\d{16,}$/.test(ID)) await post('/v3/lease/revoke', { ID });
}

function judge(one, other, name) {
  compared++;
  const found = difference(one, other);
  if (found === undefined) return;
  failed++;
  console.log(`DIFFERENCE ${name}${found}`);
}

/** Everything that is not a comparison throws an error. */
async function check(name, work) {
  try {
    console.log(`${name}: ${await work()} passed`);
  } catch (error) {
    failed++;
    console.log(`FAILED ${name}: ${error.message}`);
  }
}

async function python(endpoint) {
  const venv = join(work, 'venv');
  const program = join(venv, 'bin', 'python');
  const here = dirname(fileURLToPath(import.meta.url));
  const install = [
    '-m',
    'pip',
    'install',
    '--quiet',
    '--disable-pip-version-check',
    '-r',
    join(here, 'requirements.txt'),
  ];
  await outputOf(['python3', '-m', 'venv', venv]);
  await outputOf([program, ...install]);
  for (const script of ['use_etcd3gw.py', 'use_patroni.py'])
    await outputOf([program, join(here, script), endpoint], { echo: true });
  return 2;
}

try {
  for (const server of [etcd, quorate]) await fill(server.port);
  for (const stream of streams) await compare(requestOf(stream), 'stream');
  const [one, other] = [await watchOverWebSocket(etcd.port), await watchOverWebSocket(quorate.port)];
  judge(one, other, 'a watch over WebSocket');
  for (const path of spelledPaths) await compare({ path, pieces: [Buffer.from('{"key":"YQ=="}')] }, 'path');
  const seed = Number(options.seed);
  const random = new Draw(new Random(seed));
  for (let i = 0; i < Number(options.requests); i++) {
    const request = drawRequest(random);
    await compare(request, `seed ${seed}, request ${i}`);
    if (request.path.includes('proclaim')) for (const server of [etcd, quorate]) await revokeDrawnLeases(server.port);
  }
  await check('commands of the tour', () => takeTour(quorate.port));
  await check('Python clients', () => python(quorate.endpoint));
  await check('half-closed clients', () => askHalfClosed(quorate));
  await check('events across restarts', () => watchAcrossRestarts(quorate));
  await check('requests with a certificate', () => secured(work));
} finally {
  await Promise.all([etcd.stop(), quorate.stop()]);
}
console.log(`gateway: ${compared} compared, ${failed} differ or failed`);
process.exit(failed === 0 ? 0 : 1);
