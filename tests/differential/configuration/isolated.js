// @ts-check
/** Runs the comparisons of settings in a network namespace of their own, because some cases listen on all addresses. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { goProgram } from '../../harness/programs.js';
import { shippedNode } from '../../harness/shipped.js';

// These may need the network.
shippedNode();
for (const name of ['etcd', 'config']) goProgram(name);

// Members that listen on all addresses advertise that of the default route. Both ends of its link are in the namespace.
const network = [
  'link set lo up',
  'link add near up type veth peer name far',
  'link set far up',
  'address add 192.0.2.1/24 dev near',
  'route add default via 192.0.2.2',
];
const script = [...network.map((line) => `ip ${line}`), 'exec "$@"'].join(' && ');
const files = ['./run.js', '../config-file.test.js'].map((name) => fileURLToPath(new URL(name, import.meta.url)));
const node = [process.execPath, '--test', '--test-concurrency=1', '--test-reporter=spec', ...files];
const { status } = spawnSync('unshare', ['--map-root-user', '--net', 'sh', '-c', script, 'sh', ...node], {
  stdio: 'inherit',
});
process.exitCode = status ?? 1;
