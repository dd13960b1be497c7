/**
 * `node tests/differential/ctl/screens.js [--show]`: watches a cluster with `quoratectl top` in a real terminal while a member is
 * killed, another hangs, a disk is slow, and the database is full. The screen must say so each time. `doctor` must too.
 *
 * How long that takes is printed, and not judged: the machine may be busy.
 */
import { equal, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../../dist/client/index.js';
import { startCluster } from '../../harness/cluster.js';
import { run } from '../../harness/processes.js';
import { commandOf, root } from '../../harness/programs.js';
import { processScope } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { Screen, size } from './screen.js';

const isShowing = process.argv.includes('--show');
const quoratectl = commandOf('quoratectl');
const quotaBytes = 4 << 20;

const { members } = await startCluster(processScope, {
  flags: [`--quota-backend-bytes=${quotaBytes}`],
  env: { NODE_OPTIONS: `--require "${join(root, 'tests', 'harness', 'slow-disk.cjs')}"` },
});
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
  let said = '';
  const what = () => `the doctor to say ${texts.join(' and ')}:\n${said}`;
  await waitFor(what, async () => {
    said = (await run([...quoratectl, 'doctor', `--endpoints=${endpoints}`])).stdout;
    return texts.every((text) => said.includes(text));
  });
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
  await see('a killed member', '2 of 3 members up', 'm3 no answer', 'one more failure will block writes');
  await doctorSays('No response from m3');
  await members[2].start().ready();
  await see('its return', 'All is well.');

  members[0].pause();
  await see('a member that hangs', 'm1 no answer');
  members[0].resume();
  await see('its return', 'All is well.');

  const slowDown = (ms) => {
    for (const { dataDir } of members) writeFileSync(`${dataDir}.slow`, String(ms));
  };
  slowDown(300);
  const writing = new AbortController();
  const load = (async () => {
    for (let i = 0; !writing.signal.aborted; i++) await put(`slow/${i % 10}`, 'x');
  })();
  await see('a slow disk', 'is slow. A WAL sync takes');
  writing.abort();
  await load;
  slowDown(0);
  await see('its recovery', 'All is well.');

  const value = 'x'.repeat(1 << 19);
  for (let i = 0; (await put(`full/${i}`, value)) !== 'noSpace'; i++);
  await see('a full database', 'Out of space. Writes are rejected.');
  await doctorSays('Out of space. Writes are rejected.', ' alarm disarm');
  equal(await screen.end(), 0);
} finally {
  await etcd.close();
  await Promise.all(members.map((member) => member.stop('SIGKILL')));
}
