/**
 * The process that restores a backup to verify it. It gets one request from the member, answers, and ends.
 *
 * It gives up before it takes the disk space or the memory that the member needs.
 */
import { statfsSync, writeFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { dirname } from 'node:path';
import { faultText } from '../base/fault.js';
import { printBytes } from '../base/go-text.js';
import { readChainEnd } from './chain.js';
import { BackupError, Damage } from './errors.js';
import { fingerprintOf } from './fingerprint.js';
import { openRepository } from './repository.js';
import { withRestored } from './restore/replay.js';
import { choosePoint } from './restore/restore-point.js';
import type { VerifyRequest, VerifyResult } from './upload/verification.js';

const checkEveryMs = 50;

// Without a listener, Node answers this signal by opening its debugger.
process.on('SIGUSR1', () => {});
process.on('disconnect', () => process.exit(1));
process.once('message', async (request: VerifyRequest) => {
  yieldToMember();
  const result = await verify(request).catch(
    (cause: unknown): VerifyResult => ({ kind: cause instanceof Damage ? 'damaged' : 'failed', why: faultText(cause) }),
  );
  process.send?.(result, () => process.exit(0));
});

async function verify(request: VerifyRequest): Promise<VerifyResult> {
  const { access, chain, index, scratch } = request;
  const repository = openRepository(access);
  const point = choosePoint([await readChainEnd(repository, chain)], { target: { kind: 'index', index } });
  // The snapshot is on disk twice for a moment: as a file, and as values.
  requireRoom(request, 2 * (point.runs[0]?.snapshot.sizeBytes ?? 0));
  let checkedMs = 0;
  const progress = () => {
    if (performance.now() - checkedMs < checkEveryMs) return;
    checkedMs = performance.now();
    requireRoom(request, 0);
  };
  const fingerprint = await withRestored(repository, point, { scratch, progress }, ({ parts }) =>
    fingerprintOf(parts, progress),
  );
  return { kind: 'restored', fingerprint, peakBytes: process.resourceUsage().maxRSS * 1024 };
}

function requireRoom({ scratch, memoryBytesMax }: VerifyRequest, neededBytes: number): void {
  const { bavail, blocks, bsize } = statfsSync(dirname(scratch));
  const reserve = Math.max(384 << 20, Math.min(2 * 1024 ** 3, (blocks * bsize) / 10));
  if (bavail * bsize < neededBytes + reserve)
    throw new BackupError(
      `not enough disk space to verify: ${printBytes(bavail * bsize)} are free in the data directory, and ${printBytes(neededBytes + reserve)} must be`,
    );
  if (process.memoryUsage.rss() > memoryBytesMax)
    throw new BackupError(
      `not enough memory to verify: the limit leaves ${printBytes(Math.max(0, memoryBytesMax))} beside the member`,
    );
}

function yieldToMember(): void {
  try {
    setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
    // If memory runs out all the same, Linux ends this process first.
    if (process.platform === 'linux') writeFileSync('/proc/self/oom_score_adj', '1000');
  } catch {
    // A sandbox may forbid both.
  }
}
