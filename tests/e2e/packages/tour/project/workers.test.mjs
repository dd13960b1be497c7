// Backups and the scrub load their threads and processes by path, which differs between a program and a library.
import { doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startMember } from 'quorate';

const program = (name) => join('node_modules', 'quorate', 'bin', `${name}.js`);

async function until(isDone, describe) {
  for (const endMs = Date.now() + 120_000; !(await isDone()); await sleep(100)) ok(Date.now() < endMs, describe());
}

function restores(dir) {
  const args = ['backup', 'restore', join(dir, 'backups'), `--data-dir=${join(dir, 'restored')}`];
  match(execFileSync(process.execPath, [program('quorateutl'), ...args], { encoding: 'utf8' }), /^Restored revision/);
}

test('the program backs up, verifies and scrubs', async (t) => {
  const dir = mkdtempSync('program-');
  const url = 'http://127.0.0.1:0';
  const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, `--listen-peer-urls=${url}`];
  const flags = [`--data-dir=${join(dir, 'data')}`, `--backup-to=${join(dir, 'backups')}`, '--scrub-interval=1s'];
  const member = spawn(process.execPath, [program('quorate'), ...urls, ...flags]);
  t.after(() => member.kill('SIGKILL'));
  let log = '';
  member.stderr.on('data', (chunk) => (log += chunk));
  const isDone = () => {
    equal(member.exitCode, null, log);
    doesNotMatch(log, /backup failed|failed to scrub/);
    return log.includes('verified the backup') && log.includes('finished scrub');
  };
  await until(isDone, () => log);
  member.kill();
  await once(member, 'exit');
  restores(dir);
});

test('an embedded member does too', async (t) => {
  const dir = mkdtempSync('embedded-');
  const backup = { to: join(dir, 'backups') };
  const member = await startMember({ dir: join(dir, 'data'), backup, member: { scrubIntervalMs: 1000 } });
  t.after(() => member.close());
  let times = [];
  const isDone = async () => {
    const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
    times = metrics.match(/^quorate_(backup_last_verified|scrub_last_completed)_timestamp_seconds .*/gm);
    return times.length === 2 && times.every((line) => !line.endsWith(' 0'));
  };
  await until(isDone, () => times.join());
  await member.close();
  restores(dir);
});
