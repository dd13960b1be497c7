/**
 * `npm start [-- FLAGS]`: installs the dependencies, builds the project, and runs a member on 127.0.0.1:2379 with its
 * data in `default.etcd`, like etcd. The member runs in this process, so signals need not be passed on.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, install, root } from './run.js';

const echoMs = 500;
const { ppid } = process;

// Otherwise Node would open its debugger.
process.on('SIGUSR1', () => {});
install();
console.log('building Quorate');
build();
const { raise } = await import('../dist/host/process/signals.js');

// Ctrl-C may arrive twice, from the terminal and from npm. The second one would keep the member from stopping in order.
process.prependOnceListener('SIGINT', () => {
  if (process.listenerCount('SIGINT') === 0) process.exit(130);
  const ignore = () => {};
  process.on('SIGINT', ignore);
  setTimeout(() => process.off('SIGINT', ignore), echoMs).unref();
});
// npm passes signals only to its shell, which may die of them. The member then stops too.
const watch = setInterval(() => {
  if (process.ppid === ppid) return;
  clearInterval(watch);
  raise('SIGTERM');
}, 500).unref();

process.argv[1] = join(root, 'bin', 'quorate.js');
await import(pathToFileURL(process.argv[1]).href);
