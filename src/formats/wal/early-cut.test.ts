// Proves: a log that begins a new segment early, as it does on a nearly full disk, opens wherever the process ends.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from '../../base/hashes/crc32c.js';
import { Random } from '../../base/random.js';
import { SimDisk } from '../../sim/machine/disk.js';
import { createWal, openWalAt } from './open.js';
import { WalWriter } from './writer.js';

test('a crash at any step of an early cut leaves a log that opens', () => {
  for (let steps = 0, isOver = false; !isOver; steps++) {
    const disk = new SimDisk(new Random(1));
    const place = { disk, directory: '/wal', checksum: crc32c, segmentBytes: 4096 };
    const writer = new WalWriter(createWal(place, Uint8Array.of(8, 1)).tail, { ...place, persisted() {}, failed() {} });
    const entries = [{ type: 0, term: 1, index: 1, data: Uint8Array.of(1) }] as const;
    writer.append({ entries, hardState: undefined, snapshot: undefined, mustSync: true });
    while (disk.turn());
    writer.startSegment();
    for (let step = 0; step < steps; step++) disk.turn();
    isOver = disk.idle;
    disk.crash('keep');
    const opening = openWalAt({ ...place, applied: 1 }, undefined);
    ok(opening.ok, `after ${steps} steps: ${opening.ok || opening.refusal.text}`);
    equal(opening.wal.entries.length, 1);
  }
});
