/** The thread that makes a member's backups. `workerData` has its settings. */
import { rmSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { BackupError } from './errors.js';
import type { FromWorker, MemberSource, Reporter, SourceMethod, ToWorker, WorkerSettings } from './member/source.js';
import { openRepository } from './repository.js';
import { Coordinator } from './upload/coordinator.js';
import { verifyInChild } from './upload/verification.js';

const settings: WorkerSettings = workerData;
const send = (message: FromWorker) => parentPort?.postMessage(message);

const calls = new Map<number, { resolve(value: never): void; reject(error: Error): void }>();
let lastId = 0;

function remote(method: SourceMethod) {
  return (...args: readonly unknown[]) =>
    new Promise<never>((resolve, reject) => {
      calls.set(++lastId, { resolve, reject });
      send({ kind: 'call', id: lastId, method, args });
    });
}

const member: MemberSource = {
  position: remote('position'),
  peers: remote('peers'),
  openSnapshot: remote('openSnapshot'),
  readSnapshot: remote('readSnapshot'),
  closeSnapshot: remote('closeSnapshot'),
  fingerprint: remote('fingerprint'),
  suspectIndex: remote('suspectIndex'),
};

const reporter: Reporter = {
  report: (report) => send({ kind: 'report', report }),
  log: (level, message, fields) => send({ kind: 'log', level, message, fields }),
  countFailure: () => send({ kind: 'failure' }),
};

// A member that was killed during a verification has left this behind.
rmSync(settings.scratch, { recursive: true, force: true });
const repository = openRepository(settings.access);
const coordinator = new Coordinator({ settings, member, repository, reporter, verify: verifyInChild });

parentPort?.on('message', (message: ToWorker) => {
  if (message.kind === 'finish') return coordinator.finish();
  if (message.kind === 'hurry') return coordinator.hurry();
  const call = calls.get(message.id);
  calls.delete(message.id);
  if (message.kind === 'result') call?.resolve(message.value as never);
  else call?.reject(new BackupError(message.message));
});

void coordinator.run().then(() => {
  repository.close();
  send({ kind: 'finished' });
});
