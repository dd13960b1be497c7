/** The uploader thread. Its settings are in `workerData`. */
import { randomBytes } from 'node:crypto';
import { readlinkSync, rmSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { BackupError } from './errors.js';
import { readClocks } from './member/clocks.js';
import {
  type FromWorker,
  idleReport,
  type MemberSource,
  type SourceMethod,
  type ToWorker,
  type WorkerSettings,
} from './member/source.js';
import { openRepository } from './repository.js';
import { SaveRequests, saveRequestPollMs } from './save-request.js';
import { LogReader } from './upload/log-reader.js';
import { Operations } from './upload/operations.js';
import { lowerThreadPriority, Pacer } from './upload/pacer.js';
import { verifyInChild } from './upload/verification.js';
import type { UploaderEvent } from './uploader/protocol.js';
import { Uploader } from './uploader/uploader.js';

const settings: WorkerSettings = workerData;
const send = (message: FromWorker) => parentPort?.postMessage(message);

/** The maximum delay that throttling may add to the backup. */
const throttleMsMax = 1500;

const calls = new Map<number, { resolve(value: never): void; reject(error: Error): void }>();
let lastId = 0;

function mainThreadCall(method: SourceMethod) {
  return (...args: readonly unknown[]) =>
    new Promise<never>((resolve, reject) => {
      calls.set(++lastId, { resolve, reject });
      send({ kind: 'call', id: lastId, method, args });
    });
}

const member: MemberSource = {
  position: mainThreadCall('position'),
  survey: mainThreadCall('survey'),
  openSnapshot: mainThreadCall('openSnapshot'),
  readSnapshot: mainThreadCall('readSnapshot'),
  closeSnapshot: mainThreadCall('closeSnapshot'),
  fingerprint: mainThreadCall('fingerprint'),
  maintenanceInputs: mainThreadCall('maintenanceInputs'),
};

try {
  send({ kind: 'started', procPath: `/proc/${readlinkSync('/proc/thread-self')}` });
} catch {
  // Only Linux has this link.
}
lowerThreadPriority();
// Remove scratch files left by a member that was killed during a verification.
rmSync(settings.scratch, { recursive: true, force: true });
const repository = openRepository(settings.access, settings.compressAboveBytes);
const stopping = new AbortController();
const saveRequests = new SaveRequests(repository.store);
let { memoryLimitBytes } = settings;
const pacer = new Pacer();
const uploader = new Uploader(settings);
const operations = new Operations({
  settings,
  member,
  repository,
  readLog: (afterIndex) => new LogReader(settings.logFolder, afterIndex),
  pause: pacer.pause,
  canThrottle: pacer.canThrottle,
  chainSuffix: () => randomBytes(2).toString('hex'),
  verify(chain, index) {
    const { access, scratch } = settings;
    return verifyInChild({ access, scratch, chain, index }, () => memoryLimitBytes, stopping.signal);
  },
});
let timer: NodeJS.Timeout | undefined;
let report = idleReport;

function step(event: UploaderEvent): void {
  for (const action of uploader.step(event, readClocks())) {
    if (action.kind === 'upload' || action.kind === 'maintain') void operations.run(action).then(step);
    else if (action.kind === 'setTimer') {
      clearTimeout(timer);
      // Set the next upload's throttling deadline. It shrinks with the timer delay, so a late uploader catches up.
      pacer.throttleFor(
        action.afterMs + Math.min(2 * action.afterMs, 0.75 * settings.schedule.intervalMs, throttleMsMax),
      );
      timer = setTimeout(step, action.afterMs, { kind: 'wake' });
    } else send(action);
    if (action.kind === 'report') report = action.report;
    if (action.kind === 'finished') repository.close();
  }
}

async function pollSaveRequests(): Promise<void> {
  if (stopping.signal.aborted) return;
  const isBehind = report.isActive && Math.abs(Date.now() - report.timedMs) >= saveRequestPollMs;
  if (isBehind && (await saveRequests.take(report.chain)) && !stopping.signal.aborted) step({ kind: 'saveWanted' });
  setTimeout(pollSaveRequests, saveRequestPollMs).unref();
}

parentPort?.on('message', (message: ToWorker) => {
  if (message.kind === 'memoryLimit') {
    memoryLimitBytes = message.bytes;
    return;
  }
  if (message.kind === 'finish') stopping.abort();
  if (!('id' in message)) {
    pacer.throttleFor(0);
    return step(message);
  }
  const call = calls.get(message.id);
  calls.delete(message.id);
  if (message.kind === 'result') call?.resolve(message.value as never);
  else call?.reject(new BackupError(message.message));
});

step({ kind: 'wake' });
void pollSaveRequests();
