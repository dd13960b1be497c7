// Proves: an edit changes only what was edited, however the value is laid out.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { prettyPrint } from './json';
import { asStored, editable, indentedLike } from './layout';

const layouts = [
  '{"a":1,"b":[2,3],"c":{}}',
  '{"a": 1, "b": [2, 3], "c": "x, y: z"}\n',
  ' { "a" : 1, "b" : [ 2, 3 ], "c" : {} }\r\n',
  '{\n    "a": 1,\n    "b": [2, 3]\n}\n',
  '{\r\n\t"a": 1\r\n}\r\n',
  'a = 1\r\nb = 2\r\n',
];

for (const stored of layouts)
  test(JSON.stringify(stored), () => {
    equal(asStored(editable(stored), stored), stored);
    equal(asStored(editable(stored).replace('1', '10'), stored), stored.replace('1', '10'));
  });

test('a new field is spaced like the others', () => {
  equal(asStored('{\n  "a": 1,\n  "b": 2\n}', '{"a": 1}\n'), '{"a": 1, "b": 2}\n');
});

test('text that replaces JSON is stored as it was typed', () => {
  for (const text of ['', 'off', '[section]\na = 1\n']) equal(asStored(text, '{"a": 1}\n'), text);
});

test('merged JSON keeps its indentation and its last newline', () => {
  const stored = '{\n\t"a": {\n\t\t"b": 1\n\t}\n}\n';
  equal(indentedLike(prettyPrint(stored), stored), stored);
});
