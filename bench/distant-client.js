// @ts-check
/**
 * `node bench/distant-client.js [--round-trip 50] [--memory-mib 256] [--idle 0,1000] [--rounds 5] [PROGRAM...]`: how many
 * round trips a put of 100 KB and a list of 20 MB take over a link with latency. By default, it compares the last
 * release with this build. It needs Linux, Go and root, and runs in a network namespace of its own.
 *
 * `--idle` gives the numbers of other connections, which reduce each one's share of the buffers. The programs alternate,
 * and each round has a new connection. A figure is the best of the rounds, because noise only adds time.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { parseArgs } from 'node:util';
import { utf8 } from '../dist/base/bytes.js';
import { Channel } from '../dist/client/channel/channel.js';
import { kvService } from '../dist/gen/api.js';
import { Member } from '../tests/harness/member.js';
import { startProcess } from '../tests/harness/processes.js';
import { commandOf } from '../tests/harness/programs.js';
import { releasedProgram } from '../tests/harness/releases.js';
import { requireRoot } from '../tests/harness/root.js';
import { defer, withScope } from '../tests/harness/scope.js';
import { waitFor } from '../tests/harness/wait.js';

/** @import { Scope } from '../tests/harness/scope.js' */

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    'round-trip': { type: 'string', default: '50' },
    'memory-mib': { type: 'string', default: '256' },
    idle: { type: 'string', default: '0,1000' },
    rounds: { type: 'string', default: '5' },
    'in-namespace': { type: 'boolean', default: false },
  },
});
const programs = positionals.length > 0 ? positionals : [releasedProgram, 'quorate'];
const roundTripMs = Number(options['round-trip']);
const [ownAddress, farAddress] = ['10.0.0.1', '10.0.0.2'];
const value = Uint8Array.from(randomBytes(100_000));
const listedKeys = 200;

if (options['in-namespace']) await withScope(compare);
else {
  requireRoot('to create a network device');
  // A build may need the network.
  for (const program of ['delay', ...programs]) commandOf(program);
  const env = { ...process.env, TEST_BUILT: ['delay', ...programs].join() };
  process.exitCode =
    spawnSync('unshare', ['--net', ...process.argv, '--in-namespace'], { stdio: 'inherit', env }).status ?? 1;
}

/** @param {Scope} scope */
async function compare(scope) {
  const link = startProcess(scope, commandOf('delay', 'far', `${roundTripMs / 2}ms`));
  await waitFor('the link', () => link.stdout !== '' || link.stderr !== '');
  // With large packets and a long queue, the link's program is not the limit.
  const input = `link set lo up\naddress add ${ownAddress}/24 dev far\nlink set far up mtu 9000 txqueuelen 10000\n`;
  execFileSync('ip', ['-batch', '-'], { input });
  for (const idle of options.idle.split(',').map(Number))
    await withScope(async (inner) => {
      const runs = [];
      for (const program of programs)
        runs.push({ member: await start(inner, program, idle), bestMs: /** @type {Record<string, number>} */ ({}) });
      for (let round = 0; round < Number(options.rounds); round++)
        for (const { member, bestMs } of runs)
          for (const [name, ms] of Object.entries(await measure(member)))
            bestMs[name] = Math.min(bestMs[name] ?? ms, ms);
      console.log(`round trips of ${roundTripMs} ms, beside ${idle} idle connections`);
      const inRoundTrips = (/** @type {Record<string, number>} */ times) =>
        Object.fromEntries(Object.entries(times).map(([name, ms]) => [name, Number((ms / roundTripMs).toFixed(1))]));
      console.table(Object.fromEntries(runs.map(({ member, bestMs }) => [member.program, inRoundTrips(bestMs)])));
    });
}

/** @type {(scope: Scope, program: string, idle: number) => Promise<Member>} */
async function start(scope, program, idle) {
  const member = await Member.create(scope, { program });
  member.flags = [
    `--listen-client-urls=${member.url},http://${ownAddress}:${member.port}`,
    '--unsafe-no-fsync',
    ...(program.startsWith('etcd') ? [] : [`--memory-limit-bytes=${Number(options['memory-mib']) * 2 ** 20}`]),
  ];
  await member.start().ready();
  const near = member.connect();
  for (let i = 0; i < listedKeys; i++) await near.put(`listed/${i}`, value);
  for (let i = 0; i < idle; i++) {
    const session = connectHttp2(member.url).on('error', () => {});
    defer(scope, () => session.destroy());
    await once(session, 'remoteSettings');
  }
  return member;
}

/** @type {(member: Member) => Promise<Record<string, number>>} TCP's slow start delays the first of each. */
async function measure({ port }) {
  const channel = new Channel({ endpoints: [`http://${farAddress}:${port}`] });
  const put = () => channel.call(kvService.put, { key: utf8('written'), value });
  const list = () => channel.call(kvService.range, { key: utf8('listed/'), rangeEnd: utf8('listed0') });
  try {
    await channel.call(kvService.range, { key: utf8('none') });
    const firstPutMs = await timeOf(put);
    await put();
    return {
      'first put': firstPutMs,
      put: await timeOf(put),
      'first list': await timeOf(list),
      list: await timeOf(list),
    };
  } finally {
    channel.close();
  }
}

/** @param {() => Promise<unknown>} act */
async function timeOf(act) {
  const beganMs = performance.now();
  await act();
  return performance.now() - beganMs;
}
