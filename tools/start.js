/**
 * `npm start [-- FLAGS]`: installs the dependencies, builds the project, and runs a member on 127.0.0.1:2379 with its
 * data in `default.etcd`, like etcd.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { build, install, root } from './run.js';

// Otherwise Node would open its debugger.
process.on('SIGUSR1', () => {});
install();
build();
const member = spawn(process.execPath, [join(root, 'bin', 'quorate.js'), ...process.argv.slice(2)], {
  stdio: 'inherit',
});
// The terminal sends Ctrl-C to both processes. Any other signal reaches only this one, which passes it on.
for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => member.kill(signal));
process.on('SIGINT', () => {});
// npm forwards a signal only to its shell, which then dies. Losing the parent process therefore means that the member
// should stop.
const { ppid } = process;
setInterval(() => process.ppid !== ppid && member.kill('SIGTERM'), 500).unref();
member.on('exit', (code, signal) => process.exit(code ?? (signal === 'SIGINT' ? 130 : 143)));
