/** Restores a chain in order to verify it. Aborts rather than use disk space that the member needs. */

import { dirname } from 'node:path';
import { errorText } from '../../base/error-text.js';
import { printBytes } from '../../base/text/go-text.js';
import { blockBytesOf } from '../../disk/platform.js';
import { usableVolumeOf } from '../../disk/space/free-space.js';
import { readChain } from '../chain.js';
import { BackupError, Damage, Unreadable } from '../errors.js';
import { fingerprintOf } from '../fingerprint.js';
import { databaseBytesOf } from '../format/names.js';
import { openRepository } from '../repository.js';
import type { VerifyRequest, VerifyResult } from '../upload/verification.js';
import { withRestored } from './replay-changes.js';
import { pointAt } from './restore-point.js';

const checkEveryMs = 50;

export const testRestore = (request: VerifyRequest): Promise<VerifyResult> =>
  verify(request).catch((cause: unknown) => ({
    kind: cause instanceof Damage ? 'damaged' : 'failed',
    why: errorText(cause),
    ...(cause instanceof Unreadable && { unreadablePath: cause.path }),
  }));

async function verify(request: VerifyRequest): Promise<VerifyResult> {
  const { access, chain, index, scratch } = request;
  const repository = openRepository(access);
  const point = await pointAt(repository, await readChain(repository, chain), { kind: 'index', index });
  if (point === undefined) throw new BackupError(`log entry ${index} is not in the backup`);
  // The snapshot briefly takes twice its size on disk: once as a file, and once in the value store.
  requireSpace(request, 2 * databaseBytesOf(point.files.snapshot));
  let checkedMs = 0;
  const progress = () => {
    if (performance.now() - checkedMs < checkEveryMs) return;
    checkedMs = performance.now();
    requireSpace(request, 0);
  };
  const fingerprint = await withRestored(repository, point, { scratch, progress }, ({ parts: state }) =>
    fingerprintOf(state, progress),
  );
  return { kind: 'restored', fingerprint, peakBytes: process.resourceUsage().maxRSS * 1024 };
}

function requireSpace({ scratch }: VerifyRequest, neededBytes: number): void {
  const stats = usableVolumeOf(dirname(scratch));
  const freeBytes = stats.bavail * blockBytesOf(stats);
  const reserve = Math.max(384 << 20, Math.min(2 * 1024 ** 3, (stats.blocks * blockBytesOf(stats)) / 10));
  if (freeBytes < neededBytes + reserve)
    throw new BackupError(
      `not enough disk space to verify: it needs ${printBytes(neededBytes + reserve)} in the data directory, but only ${printBytes(freeBytes)} is free`,
    );
}
