// @ts-check
/**
 * `node tests/differential/proxy/isolated.js [NAME...]` runs the scenarios in network and mount namespaces of their own.
 * Some listen on all addresses, and others compare errors that depend on the name server.
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { goProgram } from '../../harness/programs.js';
import { shippedNode } from '../../harness/shipped.js';

// These may need the network.
shippedNode();
for (const name of ['etcd', 'etcd-3.4']) goProgram(name);

const file = fileURLToPath(new URL('run.js', import.meta.url));
const node = [process.execPath, '--test-reporter=spec', file, ...process.argv.slice(2)];
const { status } = spawnSync('unshare', ['--map-root-user', '--net', '--mount', ...node], { stdio: 'inherit' });
process.exitCode = status ?? 1;
