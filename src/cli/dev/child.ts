/**
 * The process of one member of `quorate dev`. It runs the program `quorate` and shuts down cleanly when its parent
 * exits.
 *
 * The member detects any exit of its parent by the closing of the IPC channel. The parent also closes the channel to
 * request a shutdown, because Windows has no SIGTERM.
 */
import { subscribe } from 'node:diagnostics_channel';
import { readyChannel } from '../../host/process/ready-channel.js';
import { raise } from '../../host/process/signals.js';
import { quorate } from '../programs.js';

// Ignore SIGUSR1, which would start Node's debugger.
process.on('SIGUSR1', () => {});
process.on('disconnect', () => raise('SIGTERM'));
// The log cannot tell the parent, because the user chooses its level, format and output.
subscribe(readyChannel, () => process.send?.('ready', () => {}));
// The parent may have exited while the modules were loading, before the disconnect listener was added.
if (process.connected) await quorate(['quorate', ...process.argv.slice(2)]);
