/**
 * Makes the process die of `signal` when it exits, after the exit listeners that it has by now.
 *
 * After Ctrl-C, a shell stops its script only if the command died of SIGINT. With any exit code, even 130, the script
 * runs its next step. Windows has no signals, and PID 1 ignores them, so the exit code counts there.
 */
export function raiseAtExit(signal: NodeJS.Signals): void {
  if (process.platform === 'win32') return;
  process.once('exit', () => {
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
  });
}
