// Proves: the tree has every key once, below the folders of its name.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../../base/bytes.js';
import type { KeyValue } from '../../../gen/api.js';
import { treeText } from './tree.js';

const pair = (key: string, value = ''): KeyValue => ({
  key: utf8(key),
  value: utf8(value),
  createRevision: 1,
  modRevision: 1,
  version: 1,
  lease: 0n,
});

test('folders, values, and folders that share a line', () => {
  const pairs = [
    pair('/registry/pods/default/a', 'one\n  two'),
    pair('/registry/pods/default/b', '\u0000\u0001'),
    pair('/registry/pods/x/c'),
    pair('/registry/z', 'z'.repeat(70)),
    pair('top', '1'),
    pair('top/'),
  ];
  equal(
    treeText(pairs, true),
    `top  1
/registry/
├── z  ${'z'.repeat(60)}... (70 bytes)
└── pods/
    ├── default/
    │   ├── a  one two
    │   └── b  (2 bytes)
    └── x/
        └── c
top/
└── 
`,
  );
});

test('control characters and bytes that are not text are shown as escapes, and stay apart', () => {
  const raw = (...key: number[]) => ({ ...pair(''), key: Uint8Array.from(key) });
  const pairs = [pair('t\u001b[2J/a\nb\u202e'), raw(0xfe, 0x2f, 0x61), raw(0xff, 0x2f, 0x61)];
  equal(treeText(pairs, false), 't\\x1b[2J/\n└── a\\nb\\u202e\n\\xfe/\n└── a\n\\xff/\n└── a\n');
});

test('the depth of a key does not matter', () => {
  const folder = 'a/'.repeat(200_000);
  ok(treeText([pair(`${folder}x`), pair(`${folder}y`)], false) === `${folder}\n├── x\n└── y\n`);
});
