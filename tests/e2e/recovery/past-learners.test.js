// Proves: a member with default flags that joins a cluster ends with that cluster's membership, although the log has
// additions of learners that its own --max-learners would decide differently.
import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../../harness/cluster.js';
import { Member } from '../../harness/member.js';
import { waitFor } from '../../harness/wait.js';

const lax = '--strict-reconfig-check=false';

for (const program of ['quorate', 'etcd']) {
  test(`a member joins ${program} after learners were rejected, promoted, removed and left waiting`, async (t) => {
    const cluster = await startCluster(t, { programs: [program], flags: [lax] });
    const [leader] = cluster.members;
    const api = leader.connect().cluster;
    const addLearner = async (url) => {
      await api.add([url], { isLearner: true });
      return (await api.members()).find(({ peerUrls }) => peerUrls.includes(url)).id;
    };
    const flags = [lax, '--max-learners=3'];
    const promoted = await Member.create(t, { name: 'promoted', flags });
    const [first, waiting] = [await Member.create(t, { name: 'first' }), await Member.create(t, { name: 'waiting' })];
    const firstId = await addLearner(first.peerUrl);
    await rejects(addLearner(promoted.peerUrl), /too many learner/);
    await Object.assign(leader, { flags }).restart();
    const promotedId = await addLearner(promoted.peerUrl);
    await addLearner(waiting.peerUrl);
    cluster.members.push(first, waiting);
    cluster.join(promoted);
    await waitFor('its name', async () => (await api.members()).some(({ name }) => name === 'promoted'));
    await waitFor('the promotion', () =>
      api.promote(promotedId).then(
        () => true,
        () => false,
      ),
    );
    await api.remove(firstId);
    cluster.members.splice(cluster.members.indexOf(first), 1);

    for (const more of [[], ['--max-learners=6']]) {
      const joiner = await Member.create(t, { name: `joiner${more.length}`, flags: more });
      await api.add([joiner.peerUrl]);
      await cluster.join(joiner).ready();
      deepEqual(await joiner.connect().cluster.members(), await api.members());
      await joiner.restart();
      deepEqual(await joiner.connect().cluster.members(), await api.members());
    }
  });
}
