/**
 * The process that restores a backup to verify it. It gets one request from the member, responds, and exits.
 *
 * It must abort before memory runs out, because Kubernetes and systemd would OOM-kill the member too. So the restore
 * runs in a thread, and the main thread only watches the memory, even while the restore is busy loading an index.
 */
import { constants, setPriority } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { errorText } from '../base/error-text.js';
import { verifierUrl } from './entry-points.js';
import { outOfMemory, type ToVerifier, type VerifyRequest, type VerifyResult } from './upload/verification.js';

const checkEveryMs = 10;
let memoryBytesMax = 0;

if (isMainThread) {
  // Without a listener, this signal would start Node's debugger.
  process.on('SIGUSR1', () => {});
  // Ignore SIGHUP. If the member exits on it, `disconnect` ends this process too.
  process.on('SIGHUP', () => {});
  process.on('disconnect', exit);
  process.on('message', (message: ToVerifier) => {
    ({ memoryBytesMax } = message);
    if (message.request !== undefined) begin(message.request);
  });
} else
  void import('./restore/test-restore.js').then(async ({ testRestore }) =>
    parentPort?.postMessage(await testRestore(workerData)),
  );

function begin(request: VerifyRequest): void {
  try {
    setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // A sandbox may forbid changing the priority.
  }
  // Set the new thread's heap limit through V8 flags. The release executable ignores NODE_OPTIONS, and its own flags
  // would override `resourceLimits`.
  setFlagsFromString(`--max-old-space-size=${Math.min(1024, Math.ceil(memoryBytesMax / 2 ** 21))}`);
  setFlagsFromString('--max-semi-space-size=8');
  const respond = (result: VerifyResult) => process.send?.(result, exit);
  new Worker(verifierUrl(), { workerData: request, execArgv: [] })
    .on('message', respond)
    .on('error', (cause) => respond({ kind: 'failed', why: errorText(cause) }));
  setInterval(() => process.memoryUsage.rss() > memoryBytesMax && respond(outOfMemory(memoryBytesMax)), checkEveryMs);
}

/** Kills the process, because `process.exit` would wait for the thread. */
function exit(): void {
  process.kill(process.pid, 'SIGKILL');
}
