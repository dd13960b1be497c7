// Uses the imports of `quorate` that `member.test.mjs` does not.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { startMember } from 'quorate';
import { connect } from 'quorate/client';
import { idToHex, MemoryStorage } from 'quorate/raft';
import { queue } from 'quorate/recipes';

test('an embedded member serves a queue', async (t) => {
  const member = await startMember({ dir: 'memory' });
  const etcd = connect(member.clientUrl);
  t.after(() => etcd.close().then(() => member.close()));
  const jobs = queue(etcd, 'jobs');
  await jobs.add('first');
  const item = await jobs.take();
  equal(item.text(), 'first');
  await item.done();
});

test('the Raft library works', () => {
  equal(new MemoryStorage().lastIndex(), 0);
  equal(idToHex(255n), 'ff');
});
