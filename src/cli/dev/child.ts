/**
 * The process of one member of `quorate dev`. It runs the program `quorate` and shuts down cleanly when its parent
 * process is gone.
 *
 * The IPC channel to the parent closes however the parent ends, which is how the member notices.
 */
import { quorate } from '../programs.js';

// Otherwise Node would open its debugger.
process.on('SIGUSR1', () => {});
process.on('disconnect', () => process.kill(process.pid, 'SIGTERM'));
// The parent may have ended while the modules were loading, before this process listened for the disconnect.
if (process.connected) await quorate(['quorate', ...process.argv.slice(2)]);
