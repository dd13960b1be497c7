// Proves: every error in a users file names the line that has to change.
import { doesNotThrow, throws } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readUsersFile } from './users-file.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-users-'));
after(() => rmSync(dir, { recursive: true }));
writeFileSync(join(dir, 'password'), 'secret');

const permissions = [
  { access: 'read', prefix: '/a,"[{/' },
  { access: 'write', key: 'k' },
];
const file = {
  roles: [
    { name: 'none', permissions: [] },
    { name: 'app', permissions },
  ],
  users: [{ name: 'ada' }, { name: 'eve', roles: ['none', 'app'], passwordFile: 'password' }],
};
const lines = JSON.stringify(file, undefined, 1).split('\n');

function read(text: readonly string[]): void {
  writeFileSync(join(dir, 'users.json'), text.join('\r\n'));
  readUsersFile({ output: { out() {}, err() {} } }, join(dir, 'users.json'));
}

test('a mistake in any field or value', () => {
  doesNotThrow(() => read(lines));
  for (const [from, to] of [
    [/"(\w+)":/, '"$1x":'],
    [/(?<="(name|access|key|passwordFile)": )".*"|(?<=^ +)"\w+"(?=,?$)/, '7'],
    [/(?<="(prefix|key)": )".*"/, '"/*"'],
    [/"(eve|password)"|(?<=^ +)"app"/, '"ada"'],
  ] as const)
    for (const [i, line] of lines.entries())
      if (from.test(line))
        throws(() => read(lines.with(i, line.replace(from, to))), new RegExp(`users.json: line ${i + 1}: `), line);
});
