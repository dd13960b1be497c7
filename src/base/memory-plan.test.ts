// Proves: buffers and caches shrink with the memory limit, never exceed their defaults, and still take a whole request.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { memoryPlanOf, sizesFor } from './memory-plan.js';

const mib = 2 ** 20;
const requestBytes = 1.5 * mib;

function mebibytes(limitMib: number): number[] {
  const { bufferScale, logBytesMax, valueCacheBytes } = sizesFor(limitMib * mib, requestBytes);
  const { writeBytes, appendBytes } = memoryPlanOf({ bufferScale });
  return [writeBytes, appendBytes, logBytesMax, valueCacheBytes].map((bytes) => bytes / mib);
}

test('the sizes follow the limit between 256 MiB and 4 GiB', () => {
  deepEqual(mebibytes(64), [8, 4, 2, 4]);
  deepEqual(mebibytes(256), [8, 4, 2, 4]);
  deepEqual(mebibytes(1024), [32, 16, 8, 16]);
  deepEqual(mebibytes(4096), [128, 64, 16, 32]);
  deepEqual(mebibytes(65_536), [128, 64, 16, 32]);
});

test('a higher --max-request-bytes keeps the buffers large enough', () => {
  const { appendBytes, bufferScale } = memoryPlanOf(sizesFor(256 * mib, 10 * mib));
  ok(appendBytes >= 20 * mib);
  ok(bufferScale < 1);
  equal(sizesFor(256 * mib, 100 * mib).bufferScale, 1);
});
