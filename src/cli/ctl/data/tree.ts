/**
 * Keys as a tree, for `get --tree`. Names between slashes are folders:
 *
 *     config/
 *     ├── db/
 *     │   ├── host  10.0.0.1
 *     │   └── port  5432
 *     └── name  ada
 *
 * A key may have a million slashes, so nothing here recurses or makes an object for each of them.
 */
import { type Bytes, noBytes } from '../../../base/bytes.js';
import { visibleText } from '../../../base/text/visible-text.js';
import type { KeyValue } from '../../../gen/api.js';
import { briefValue } from './kubernetes.js';

const slash = 0x2f;

/** A key, or a folder of keys. `start` and `end` locate its name within those keys. */
interface Item {
  readonly pairs: KeyValue[];
  readonly isFolder: boolean;
  readonly start: number;
  readonly end: number;
}

/** A folder that is being printed. */
interface Level {
  readonly items: readonly Item[];
  readonly indent: string;
  next: number;
}

/** Draws the tree. Within a folder, keys are listed before subfolders, each in input order. */
export function treeText(pairs: readonly KeyValue[], withValues: boolean): string {
  const lines: string[] = [];
  const levels: Level[] = [{ items: itemsOf(pairs, 0), indent: '', next: 0 }];
  for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
    const item = level.items[level.next++];
    if (item === undefined) {
      levels.pop();
      continue;
    }
    const isLast = level.next === level.items.length;
    const [branch, trunk] = levels.length === 1 ? ['', ''] : isLast ? ['└── ', '    '] : ['├── ', '│   '];
    lines.push(`${level.indent}${branch}${labelOf(item, withValues)}\n`);
    if (item.isFolder) levels.push({ items: itemsOf(item.pairs, item.end), indent: level.indent + trunk, next: 0 });
  }
  return lines.join('');
}

function labelOf({ pairs: [first], isFolder, start, end }: Item, withValues: boolean): string {
  const name = visibleText(first?.key.subarray(start, end) ?? noBytes);
  const value = withValues && !isFolder && first !== undefined ? briefValue(first) : '';
  return value === '' ? name : `${name}  ${value}`;
}

/** Groups pairs that share their first `start` bytes into keys and subfolders. */
function itemsOf(pairs: readonly KeyValue[], start: number): Item[] {
  const items: Item[] = [];
  const folders = new Map<string, KeyValue[]>();
  for (const pair of pairs) {
    const { key } = pair;
    const end = key.indexOf(slash, start);
    if (end < 0) {
      items.push({ pairs: [pair], isFolder: false, start, end: key.length });
      continue;
    }
    // Latin-1 decoding is lossless, so binary names stay distinct.
    const name = Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1', start, end);
    const inside = folders.get(name);
    if (inside === undefined) folders.set(name, [pair]);
    else inside.push(pair);
  }
  for (const inside of folders.values())
    items.push({ pairs: inside, isFolder: true, start, end: sharedEnd(inside, start) });
  return items;
}

/** Returns the offset after the last slash that all keys share, so that nested single folders collapse into one line. */
function sharedEnd(pairs: readonly KeyValue[], start: number): number {
  const first: Bytes = pairs[0]?.key ?? noBytes;
  let end = start;
  for (let at = start; at < first.length && pairs.every(({ key }) => key[at] === first[at]); at++)
    if (first[at] === slash) end = at + 1;
  return end;
}
