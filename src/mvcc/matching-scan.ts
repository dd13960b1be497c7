/** Scans the keys of the index that match a pattern. It reads no value. */
import type { Bytes } from '../base/bytes.js';
import type { Glob } from '../base/keys/glob.js';
import type { KeyIndex, KeyVisitor } from './key-index.js';

export type ScannedIndex = Pick<KeyIndex, 'scan'>;

/** Returns a view of `index` without the other keys. Matching counts against a scan's limit, because keys may be long. */
export function matchingKeysOf(index: ScannedIndex, glob: Glob): ScannedIndex {
  return {
    scan(from, end, revision, visit, costMax = Number.POSITIVE_INFINITY) {
      let left = costMax;
      let next: Bytes | undefined;
      const visitMatching: KeyVisitor = (key, state) => {
        if (left <= 0) {
          next = key.slice();
          return false;
        }
        left -= glob.costOf(key);
        return !glob.matches(key) || visit(key, state);
      };
      return index.scan(from, end, revision, visitMatching, costMax) ?? next;
    },
  };
}
