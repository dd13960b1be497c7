// Proves: scripts find etcd's version line if they call a program by etcd's name.
import { match } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

for (const [program, link, printed, argument, env] of [
  ['quoratectl', 'etcdctl', 'etcdctl', 'version', {}],
  ['quoratectl', 'etcdctl-3.7', 'etcdctl', '--version', { ETCDCTL_API: '2' }],
  ['quoratectl', 'ctl', 'quoratectl', 'version', {}],
  ['quorateutl', 'etcdutl', 'etcdutl', 'version', {}],
] as const)
  test(`${link} ${argument}`, (t) => {
    const dir = mkdtempSync(join(tmpdir(), 'quorate-version-'));
    t.after(() => rmSync(dir, { recursive: true }));
    symlinkSync(fileURLToPath(new URL(`../../bin/${program}.js`, import.meta.url)), join(dir, link));
    const output = execFileSync(process.execPath, [join(dir, link), argument], { env, encoding: 'utf8' });
    match(output, new RegExp(`^${printed} version: 3\\.`));
  });
