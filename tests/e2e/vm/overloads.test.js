// Proves: under a real cgroup v2, which charges socket buffers to the memory limit, an overload gets no member killed.
// `OVERLOADS=1,many-puts` chooses other loads. Emulation is too slow to judge leases, timeouts and hung calls.
import { deepEqual, equal } from 'node:assert/strict';
import { after, test } from 'node:test';
import { withScope } from '../../harness/scope.js';
import { guestAddress } from '../../harness/vm/image.js';
import { VirtualMachine } from '../../harness/vm/machine.js';
import { describeOverload, overloadOf } from '../turns/overload-draw.js';
import { generate } from '../turns/overload-measure.js';
import { detail } from '../turns/overload-summary.js';
import { unpackedArchive } from './inputs.js';

const names = process.env.OVERLOADS?.split(',') ?? ['frozen-watchers', 'large-puts', 'json-puts'];
const endpoint = `${guestAddress}:2379`;
const group = '/sys/fs/cgroup/member';
const files = { release: unpackedArchive({ after }) };
const vm = await new VirtualMachine({ after }, { files, withoutSystemd: true }).boot();
await vm.shell('mount -t cgroup2 none /sys/fs/cgroup; echo +memory >/sys/fs/cgroup/cgroup.subtree_control');

/** The sampler uses only the shell's builtins, because starting a program takes long. */
const start = ({ memoryMiB }) =>
  vm.shell(`mkdir ${group}; echo ${memoryMiB}M >${group}/memory.max; rm -rf /srv/data /tmp/log; : >/tmp/log
    (echo $BASHPID >${group}/cgroup.procs
     exec release/quorate --data-dir /srv/data --listen-client-urls http://${endpoint} --advertise-client-urls http://${endpoint}) >/tmp/log 2>&1 &
    until grep -q 'serving client traffic' /tmp/log; do kill -0 $! || { cat /tmp/log; exit 1; }; sleep 1; done
    (while mapfile -t lines <${group}/memory.stat; do echo "\${lines[*]}"; sleep 0.5; done) >/tmp/samples 2>/dev/null &`);

async function stop() {
  const events = await vm.shell(`cat ${group}/memory.events`);
  const isRunning = (await vm.shell(`cat ${group}/cgroup.procs`)) !== '';
  const samples = await vm.shell(`echo 1 >${group}/cgroup.kill; until rmdir ${group} 2>/dev/null; do sleep 1; done
    grep -o 'anon .* sock [0-9]*' /tmp/samples`);
  const sizes = [...samples.matchAll(/^anon (\d+).* sock (\d+)$/gm)].map(([, anon, sock]) => [+anon, +sock]);
  const peakMiB = (bytesOf) => Math.round(Math.max(...sizes.map(bytesOf)) / 2 ** 20);
  const peak = { totalMiB: peakMiB(([anon, sock]) => anon + sock), socketMiB: peakMiB(([, sock]) => sock) };
  return { peak, kills: isRunning ? [] : [/oom_kill \d+/.exec(events)[0]] };
}

for (const load of names.map(overloadOf))
  test(`a member survives ${load.name}`, async () => {
    deepEqual([load.members, load.isTls, load.proxy], [1, false, undefined], 'only one member without TLS can be run');
    await start(load);
    const beganMs = performance.now();
    // Further identities would need addresses of their own.
    const plan = JSON.stringify({ ...load, identities: 1, probeIntervalMs: 1000, endpoints: [endpoint] });
    const outcome = await withScope((scope) => generate(scope, plan, new Promise(() => {})));
    const result = { load, server: 'quorate', ...outcome, ...(await stop()) };
    console.log(
      `${describeOverload(load)}\n${detail({ ...result, wallSeconds: (performance.now() - beganMs) / 1000 })}`,
    );
    deepEqual([result.kills, result.violations], [[], []]);
    equal(result.failure, undefined);
  });
