/**
 * Wakes a paused member when `quorate dev` exits. A stopped process does not notice that its parent has ended, so it
 * would stay forever.
 *
 * Each paused member has one such process. Its argument is the member's process id.
 */
const pid = Number(process.argv[2]);

// Ignore SIGUSR1, which would start Node's debugger.
process.on('SIGUSR1', () => {});
process.on('disconnect', wake);
// The parent may have exited before the listener was added.
if (!process.connected) wake();

function wake(): void {
  try {
    process.kill(pid, 'SIGCONT');
  } catch {
    // The member has already ended.
  }
}
