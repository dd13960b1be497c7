/**
 * Keeps a few file descriptors in reserve for files. A member must stop if it cannot open its next log segment or value
 * file, so a spare is closed to make that open succeed when the process runs out.
 */
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

const sparesMax = 8;
/** Shared by all members in the process, because the descriptor limit is per process. */
const spares: number[] = [];

/** Runs `call`, which opens one file or directory. If no descriptor was free, releases a spare one and retries. */
export function withSpareDescriptor<T>(call: () => T): T {
  try {
    return call();
  } catch (error) {
    const spare = isExhausted(error) ? spares.pop() : undefined;
    if (spare === undefined) throw error;
    closeSync(spare);
    return call();
  } finally {
    if (spares.length < sparesMax) refill();
  }
}

function refill(): void {
  try {
    while (spares.length < sparesMax) spares.push(openSync(devNull, 'r'));
  } catch {
    // The next call tries again.
  }
}

function isExhausted(error: unknown): boolean {
  return error instanceof Error && 'code' in error && (error.code === 'EMFILE' || error.code === 'ENFILE');
}
