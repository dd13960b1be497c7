// Proves: docs/reference/logs.md explains only messages that the server can write.
import { ok } from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const built = join(import.meta.dirname, '..', '..');
const page = readFileSync(join(built, '..', 'docs', 'reference', 'logs.md'), 'utf8');

test('the lines that matter exist', () => {
  const section = page.slice(page.indexOf('## Lines that matter'));
  const messages = [...section.matchAll(/^\| `(.+?)`/gm)].map(([, message = '']) => message);
  ok(messages.length >= 20, 'the table is found');
  const names = readdirSync(built, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => name.endsWith('.js') && !name.endsWith('.test.js'));
  const code = files.map((name) => readFileSync(join(built, name), 'utf8')).join('\n');
  for (const message of messages) ok(code.includes(message), message);
});
