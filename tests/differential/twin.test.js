// Proves: the same seeded requests get the same responses and watch events from Go etcd and from Quorate, including
// codes and texts. TWIN_SEED is the seed of the first sequence of requests, and TWIN_SEQUENCES their number.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { startMember } from '../harness/member.js';
import { pageOf } from '../harness/page.js';
import { run } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { waitFor } from '../harness/wait.js';

const { TWIN_SEED: seed = '1', TWIN_SEQUENCES: sequences = '40' } = process.env;

async function start(t, program) {
  // The ids are derived from the peer URL. With the same URL, whole responses can be compared. Nothing dials it.
  const member = await startMember(t, {
    program,
    advertisedPeerPort: 2380,
    flags: ['--quota-backend-bytes=8589934592'],
  });
  await waitFor(`${program} to settle its storage version`, async () => {
    const page = await pageOf(member.port, '/version', 10_000);
    return page !== undefined && JSON.parse(page).etcdcluster === JSON.parse(page).storage;
  });
  return member.endpoint;
}

test('every response equals that of Go etcd', async (t) => {
  const twin = commandOf('twin', `-seed=${seed}`, `-sequences=${sequences}`);
  const servers = [`-etcd=${await start(t, 'etcd')}`, `-quorate=${await start(t, 'quorate')}`];
  const { code, stdout, stderr } = await run([...twin, ...servers], { timeoutMs: 600_000 + 5000 * Number(sequences) });
  equal(code, 0, stdout + stderr);
  match(stdout, new RegExp(`^${sequences} sequences, [1-9]\\d* requests, [1-9]\\d* watch events`, 'm'));
  t.diagnostic(stdout.split('\n')[0]);
});
