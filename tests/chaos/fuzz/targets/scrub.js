// @ts-check
/** The scrub's reader of the log. Its other checks use the parsers of `storage.js`. */
import { ok } from 'node:assert/strict';
import { checksum } from '../../../../dist/disk/checksum.js';
import { segmentChecks } from '../../../../dist/disk/scrub/log-checks.js';
import { WalEncoder } from '../../../../dist/formats/wal/encoder.js';
import { metadataBytes } from '../../../../dist/formats/wal/records.js';
import { SegmentReader } from '../../../../dist/formats/wal/segment-reader.js';
import { some, written } from '../oracles.js';

/** @type {any} */
const id = 0xa1n;
const segments = [{ name: 'segment', sequence: 0, firstIndex: 0 }];

/** @type {import('../engine.js').Target} What the scrub passes, a start reads to its end. */
const scrubbedLog = {
  inPlace: true,
  valid: (random) =>
    written((to) => {
      const encoder = new WalEncoder(checksum, 0);
      encoder.crcRecord(to);
      encoder.metadata(to, metadataBytes({ memberId: id, clusterId: id }));
      encoder.snapshot(to, { index: 0, term: 0, confState: undefined });
      some(random, 3, (i) => encoder.entry(to, { type: 0, term: 2, index: 1 + i, data: random.bytes(5) }));
      encoder.hardState(to, { term: 2, vote: id, commit: 1 });
    }),
  async parse(input) {
    const [check] = segmentChecks('wal', { segments, writtenTo: input.length });
    const fault = await check?.run(async (offset, length) => input.subarray(offset, offset + length));
    if (fault !== undefined) return false;
    const reader = new SegmentReader(checksum);
    reader.open(input, input.length, true);
    while (reader.next());
    ok(reader.offset === input.length, 'a start reads what the scrub has passed');
    return true;
  },
};

export const targets = { 'scrubbed-log': scrubbedLog };
