// Proves: the demo of each example works in a project that has installed Quorate, and prints what its page says.
import { deepEqual } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../', import.meta.url));
const folders = readdirSync(join(root, 'examples')).filter((name) =>
  existsSync(join(root, 'examples', name, 'demo.js')),
);

const project = mkdtempSync(join(tmpdir(), 'quorate-examples-'));
after(() => rmSync(project, { recursive: true }));
mkdirSync(join(project, 'node_modules'));
symlinkSync(root, join(project, 'node_modules', 'quorate'));
writeFileSync(join(project, 'package.json'), '{ "type": "module" }');
cpSync(join(root, 'examples'), join(project, 'examples'), { recursive: true });

/** Ports, loads and times differ, and so does who is the fastest. */
const plain = (line: string) => line.replace(/\d+(\.\d+)?/g, '0').trim();

for (const name of folders) {
  test(name, () => {
    const page = readFileSync(join(root, 'examples', name, 'README.md'), 'utf8');
    const demo = `examples/${name}/demo.js`;
    const [, shown = 'nothing is shown'] = page.split(`\`\`\`\n$ node ${demo}\n`);
    const promised = (shown.split('\n```')[0] ?? '').split('\n');
    // The demo starts a member of its own.
    const { ETCD: _, ...env } = process.env;
    const { status, stdout, stderr } = spawnSync(process.execPath, [demo], { cwd: project, env, encoding: 'utf8' });
    const lines = new Set(stdout.split('\n').map(plain));
    deepEqual([status, stderr, promised.filter((line) => !lines.has(plain(line)))], [0, '', []], stdout);
  });
}
