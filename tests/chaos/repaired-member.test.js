// Proves: a member whose values were damaged while it was stopped never serves them, gets the right ones from its peers,
// and then counts toward the quorum again.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../harness/cluster.js';
import { reportsDamage } from '../harness/damage-reports.js';
import { outputOf } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { waitFor } from '../harness/wait.js';
import { flipByte } from './live-damage.js';
import { blockWith } from './value-blocks.ts';

const written = Array.from({ length: 100 }, (_, i) => [`key/${100 + i}`, `right value ${i}`]);

/** Waits for the first response, which must be the right one. */
async function checkContent(member) {
  const etcd = member.connect();
  const { pairs } = await waitFor(`a response of ${member.name}`, () => {
    equal(member.process.isRunning, true, member.process.tail);
    return etcd.list({ prefix: 'key/' }).catch(() => undefined);
  });
  deepEqual(
    pairs.map((pair) => [pair.key, pair.text()]),
    written,
  );
}

test('values that are damaged after a clean stop are repaired by the time they are read', async (t) => {
  const cluster = await startCluster(t, { flags: ['--snapshot-count=20'] });
  const [first, , victim] = cluster.members;
  const etcd = victim.connect();
  for (const [key, value] of written) await waitFor('a put', () => etcd.put(key, value).catch(() => undefined));
  // The next start loads the saved index and reads no value, so only a read or the scrub can find the damage.
  await victim.stop();
  const { path, start, end } = blockWith(victim, 'right value 7');
  flipByte(path, (start + end) >> 1);

  await checkContent(cluster.start(victim));
  await waitFor('the end of the repair', async () => (await victim.metric('quorate_repair_in_progress')) === 0);
  equal(await victim.metric('quorate_repairs_total'), 1);
  await waitFor('the log to report it', () => reportsDamage(victim.process.stderr));
  ok(!reportsDamage(first.process.stderr));

  await first.stop('SIGKILL');
  await waitFor('a put with its vote', () => etcd.put('later', '').catch(() => undefined));
  await checkContent(victim);
  await victim.stop();
  await outputOf(commandOf('quorateutl', 'verify', `--data-dir=${victim.dataDir}`));
});
