// Proves: buffers and caches shrink with the memory limit, never exceed their defaults, and still take a whole request.
// The shares that may be full together fit into the limit.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import {
  asideLanes,
  baseBytes,
  connectionBytesOf,
  memoryPlanOf,
  proxyPlanOf,
  sizesFor,
  socketShares,
  transitPlanOf,
} from './memory-plan.js';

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

/** Maps each situation to the shares that are full in it, beside `baseBytes`. */
function situationsOf(limitBytes: number): Record<string, number[]> {
  const { bufferScale, logBytesMax, valueCacheBytes } = sizesFor(limitBytes, requestBytes);
  const plan = memoryPlanOf({ memoryLimitBytes: limitBytes, bufferScale });
  const [transit, proxy] = [transitPlanOf(limitBytes), proxyPlanOf(limitBytes)];
  const requests = transit.mediumRequestBytes + transit.largeRequestBytes;
  const responses = transit.mediumResponseBytes + transit.largeResponseBytes;
  const member = [logBytesMax, valueCacheBytes, plan.reservedConnectionBytes];
  /** A flood may use what is left if there is no data. The pool and the lanes count the requests that wait. */
  const flood = (...shares: number[]) => [...member, transit.poolBytes, ...shares];
  const borrowedBytes = connectionBytesOf(plan) - plan.reservedConnectionBytes;
  const proxyFlood = (...shares: number[]) => [plan.reservedConnectionBytes, transit.poolBytes, ...shares];
  return {
    'full data': [...member, plan.stateBytes, plan.reservedWatcherBytes, plan.writeBytes],
    writes: flood(requests, plan.uncommittedBytes, plan.unwrittenBytes, 2 * plan.appendBytes),
    'slow uploads': flood((1 + asideLanes.requests * transit.asideScale) * requests, plan.writeBytes),
    'unread responses': flood((1 + asideLanes.responses * transit.asideScale) * responses, plan.responseBytes),
    'sorted ranges': flood(plan.sortedRangeBytesMax),
    watchers: flood(plan.watcherBytesMax, transit.eventBytes, transit.slowEventBytes),
    connections: flood(borrowedBytes, plan.reservedWatcherBytes),
    'socket buffers': flood(socketShares.total * limitBytes),
    "a proxy's watchers": proxyFlood(proxy.watcherBytesMax, proxy.eventBytes),
    "a proxy's connections": proxyFlood(borrowedBytes, proxy.reservedWatcherBytes),
    "a proxy's responses": proxyFlood(3 * proxy.responseBytes),
  };
}

test('the shares that may be full together fit into the limit', () => {
  for (const limitMib of [256, 300, 512, 1024, 2048, 4096, 8192, 65_536])
    for (const [name, shares] of Object.entries(situationsOf(limitMib * mib))) {
      const totalMib = shares.reduce((sum, bytes) => sum + bytes, baseBytes) / mib;
      ok(totalMib <= limitMib, `${name}: ${totalMib} of ${limitMib} MiB`);
    }
});

test('data that a release has stored still fits', () => {
  const sizesOf = (limitMib: number) => {
    const { stateBytes, indexBytes } = memoryPlanOf({ memoryLimitBytes: limitMib * mib });
    return [stateBytes / mib, indexBytes / mib];
  };
  deepEqual([128, 256, 4096].flatMap(sizesOf), [32, 64, 96, 160, 2976, 4000]);
});
