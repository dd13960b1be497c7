/**
 * `node tests/differential/ctl/screens.js [--show]`: watches a cluster with `quoratectl top` in a real terminal while a member is
 * killed, another hangs, a disk is slow, and the database is full. The screen must say so each time. `doctor` must too.
 *
 * How long that takes is printed, and not judged: the machine may be busy.
 */
import { equal, ok } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startServer } from '../../../bench/servers.js';
import { connect } from '../../../dist/client/index.js';
import { root } from '../../../tools/run.js';
import { newPorts } from '../twin/programs.js';
import { Screen, size } from './screen.js';

const isShowing = process.argv.includes('--show');
const work = mkdtempSync(join(tmpdir(), 'quorate-screens-'));
const quoratectl = [process.execPath, join(root, 'bin', 'quoratectl.js')];
const quotaBytes = 4 << 20;
const patienceMs = 180_000;

const names = ['a', 'b', 'c'];
const ports = await Promise.all(names.map(newPorts));
const initialCluster = names.map((name, i) => `${name}=http://127.0.0.1:${ports[i].peerPort}`).join(',');
const start = (name) =>
  startServer('quorate', {
    ...ports[names.indexOf(name)],
    name,
    initialCluster,
    dir: join(work, name),
    flags: [`--quota-backend-bytes=${quotaBytes}`],
    nodeFlags: ['--require', join(root, 'tests', 'harness', 'slow-disk.cjs')],
  });

const members = await Promise.all(names.map(start));
const endpoints = members.map(({ endpoint }) => endpoint).join(',');
const etcd = connect(endpoints);
const screen = new Screen([...quoratectl, 'top', `--endpoints=${endpoints}`]);

async function see(what, ...texts) {
  const tookMs = await screen.shows(...texts);
  console.log(`${what}: on the screen after ${(tookMs / 1000).toFixed(1)} s`);
  if (isShowing) console.log(`${screen.lines.join('\n')}\n`);
  for (const line of screen.lines) ok(line.length <= size.columns, line);
}

/** Asks again until the doctor has seen it, because a busy machine can cause more troubles than this suite does. */
async function doctorSays(...texts) {
  const ask = () =>
    spawnSync(quoratectl[0], [quoratectl[1], 'doctor', `--endpoints=${endpoints}`], { encoding: 'utf8' }).stdout;
  const deadline = Date.now() + patienceMs;
  let said = ask();
  for (; !texts.every((text) => said.includes(text)); said = ask()) {
    ok(Date.now() < deadline, `the doctor never says ${texts.join(' and ')}:\n${said}`);
    await sleep(100);
  }
  if (isShowing) console.log(`$ quoratectl doctor\n${said}`);
}

/** A put may fail in any trouble. Resolves to the name of the error. */
const put = (key, value) =>
  etcd.put(key, value).then(
    () => undefined,
    ({ error }) => error,
  );

try {
  await see('a healthy cluster', '3 of 3 members up', 'All is well.');
  await doctorSays('All is well with all 3 members.');

  await members[2].stop('SIGKILL');
  await see('a killed member', '2 of 3 members up', 'c no answer', 'if one more fails, nothing can be written');
  await doctorSays('c does not answer');
  members[2] = await start('c');
  await see('its return', 'All is well.');

  process.kill(members[0].pid, 'SIGSTOP');
  await see('a member that hangs', 'a no answer');
  process.kill(members[0].pid, 'SIGCONT');
  await see('its return', 'All is well.');

  const slowDown = (ms) => {
    for (const name of names) writeFileSync(join(work, `${name}.slow`), String(ms));
  };
  slowDown(300);
  const writing = new AbortController();
  const load = (async () => {
    for (let i = 0; !writing.signal.aborted; i++) await put(`slow/${i % 10}`, 'x');
  })();
  await see('a slow disk', 'Slow disk: a write to the log takes');
  writing.abort();
  await load;
  slowDown(0);
  await see('its recovery', 'All is well.');

  const value = 'x'.repeat(1 << 19);
  for (let i = 0; (await put(`full/${i}`, value)) !== 'noSpace'; i++);
  await see('a full database', 'is full: the cluster refuses writes');
  await doctorSays('is full: the cluster refuses writes', 'quoratectl alarm disarm');
  equal(await screen.end(), 0);
} finally {
  await etcd.close();
  await Promise.all(members.map((member) => member.stop('SIGKILL')));
  rmSync(work, { recursive: true, force: true });
}
