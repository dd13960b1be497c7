/**
 * The worker thread for `values/recoder.ts`. It replies to a task with the first piece of output. Each empty message
 * requests the next piece.
 */
import { getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { nodeIo } from './node-io.js';
import { type Piece, type RecodeTask, recode } from './values/recode.js';

// Only Linux has per-thread priorities.
if (!workerData.isUrgent && process.platform === 'linux') {
  try {
    setPriority(Math.min(19, getPriority() + 10));
  } catch {
    // A sandbox may forbid changing the priority.
  }
}

let pieces: Iterator<Piece, undefined> | undefined;
parentPort?.on('message', (task: RecodeTask | undefined) => {
  if (task !== undefined) pieces = recode(nodeIo, task);
  // Copy, do not transfer: once any buffer is detached, V8 checks every array access, which slows the codec.
  parentPort?.postMessage(pieces?.next().value);
});
