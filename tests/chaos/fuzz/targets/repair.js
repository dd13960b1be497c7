// @ts-check
/** The small files of a repair, and what members tell each other about it. */
import { equal, ok } from 'node:assert/strict';
import { concatBytes, text, utf8 } from '../../../../dist/base/bytes.js';
import { crc32c } from '../../../../dist/base/crc32c.js';
import { jsonText, parseJson } from '../../../../dist/base/json.js';
import { encodeLine } from '../../../../dist/member/repair/checked-line.js';
import { decodeIdentity, encodeIdentity } from '../../../../dist/member/repair/identity-file.js';
import { readMarker } from '../../../../dist/member/repair/marker.js';
import { repairOf } from '../../../../dist/member/repair/status.js';
import { sectorBytes } from '../../../../dist/wire/wal/format.js';
import { jsonTokens } from '../mutate.js';
import { anyOf, plainJson, same } from '../oracles.js';

/** @import { Bytes } from '../../../../dist/base/bytes.js' */
/** @import { Target } from '../engine.js' */

/** An input is the JSON of a line, which gets its checksum here. */
const lineOf = (/** @type {Bytes} */ json) =>
  concatBytes([utf8(`${crc32c(json).toString(16).padStart(8, '0')} `), json, Uint8Array.of(0x0a)]);

const damage = { cause: 'log', path: 'a', error: 'b' };

/** @param {Bytes} bytes */
const markerIn = (bytes) =>
  readMarker(/** @type {any} */ ({ read: () => ({ bytes, length: bytes.length }) }), 'member');

/** @type {Target} In doubt, the member does not vote. */
const marker = {
  valid: (random) => jsonText({ ...damage, beganAtMs: 7, isPending: true, abstains: random.oneIn(2), aside: 'done' }),
  parse(input) {
    const read = markerIn(lineOf(input));
    if (typeof read !== 'object') return false;
    ok(read.abstains || text(input).includes('false'), 'only a marker that says so lets the member vote');
    same(markerIn(encodeLine(read)), read);
    return true;
  },
};

/** @type {any} */
const id = 0xa1n;
const members = [{ id, peerUrls: ['a'], isLearner: false, name: 'm', clientUrls: [] }];
const identity = encodeIdentity({
  memberId: id,
  clusterId: id,
  term: 7,
  vote: id,
  abstains: true,
  members,
  walDir: 'w',
});
const jsonAt = (/** @type {number} */ start) => identity.slice(start + 9, identity.indexOf(0x0a, start));

/** @type {Target} The vote. A term that cannot be read must not count as 0, or the member could vote in it again. */
const identityHead = {
  valid: () => jsonAt(0),
  parse(input) {
    const read = decodeIdentity(lineOf(input));
    if (read === undefined) return false;
    equal(read.term, Number(plainJson(text(input))?.term), 'the term is that of the file');
    same(decodeIdentity(encodeIdentity(read)), read);
    return true;
  },
};

/** @type {Target} Whatever happens to the list of members, the vote stays readable. */
const identityMembers = {
  valid: () => jsonAt(sectorBytes),
  parse(input) {
    const read = decodeIdentity(concatBytes([identity.subarray(0, sectorBytes), lineOf(input)]));
    equal(read?.term, 7);
    return read.members.length > 0;
  },
};

/** @type {Target} */
const status = {
  valid: () => jsonText({ repair: { ...damage, phase: 'receiving', votes: true, receivedBytes: 9 } }),
  parse(input) {
    const repair = repairOf(parseJson(text(input)));
    if (repair !== undefined) same(repairOf(parseJson(jsonText({ repair }))), repair);
    return repair !== undefined;
  },
};

/** @type {Record<string, Target>} */
export const targets = {
  'repair-files': { words: jsonTokens, ...anyOf([marker, identityHead, identityMembers, status]) },
};
