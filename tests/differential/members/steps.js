/** The steps of `run.js`, in order. `both` compares a result of the two clusters, and `each` only acts on them. */
import { renameSync, rmSync } from 'node:fs';
import { utf8 } from '../../../dist/base/bytes.js';
import {
  Cluster,
  DowngradeRequest_DowngradeAction,
  KV,
  Lease,
  Maintenance,
  Watch,
} from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Health } from '../../../dist/gen/grpc/health/v1/health_pb.js';
import { waitFor } from '../../harness/wait.js';
import { fetched, outcomeOf, trustedAfterMs } from './side.js';

const founders = ['m1', 'm2', 'm3'];
const nowhere = 'http://127.0.0.1:1';
const ignoredList = `ignored=${nowhere}`;
const unknownId = 5n;
const key = utf8('a');
const deleteData = 'data-dir used by this member must be removed';

const put = (s, at, text = 'a') => outcomeOf(s.call(at, KV.method.put, { key: utf8(text) }).then(() => 'done'));

export const steps = {
  async 'three members start'({ each }) {
    await each(async (s) => {
      for (const name of founders) s.start(name, s.list(...founders), 'new');
      await s.meet(3);
      await s.untilVersion('3.7.0', ...founders);
    });
  },

  async 'they describe themselves'({ both }) {
    for (const at of founders) {
      await both(`members, linearizable, at ${at}`, (s) => s.listing(at));
      await both(`members, serializable, at ${at}`, (s) => s.listing(at, false));
      await both(`status of ${at}`, (s) => s.summary(at));
      const page = async (s, path) => s.plain(await fetched(s.members[at].peerUrl + path));
      for (const path of '/version /downgrade/enabled /members/ /members/promote/ /members/promote/x /nothing'.split(
        ' ',
      ))
        await both(`GET ${path} of the peer port of ${at}`, (s) => page(s, path));
      await both(`GET /members of the peer port of ${at}`, async (s) => {
        // The order depends on the ids, which differ.
        const text = await page(s, '/members');
        return [text.length, text.split('id-of-').length, text.endsWith('}]\n')];
      });
    }
    const post = async (s, path) => fetched(s.members[await s.leader()].peerUrl + path, 'POST');
    const promotions = ['x', '5', '-5', '99999999999999999999'].map((id) => `/members/promote/${id}`);
    for (const path of [...promotions, '/members', '/downgrade/enabled'])
      await both(`POST ${path} to the leader`, (s) => post(s, path));
    await both('POST /members/promote of a voter', (s) => post(s, `/members/promote/${s.id('m1')}`));
  },

  async 'invalid changes are rejected'({ each, both }) {
    await each((s) => s.untilTrusted());
    const invalid = ['', '127.0.0.1:1', 'http://127.0.0.1', `${nowhere}/path`, 'ftp://127.0.0.1:1'];
    for (const peerURLs of [[], ...invalid.map((url) => [url]), [nowhere, 'nonsense']])
      await both(`add a member at [${peerURLs}]`, (s) => s.add('m1', 'bad', { peerURLs }));
    for (const isLearner of [false, true])
      await both(`add a member at the URL of another, a learner: ${isLearner}`, (s) =>
        s.add('m2', 'bad', { peerURLs: [nowhere, s.members.m1.peerUrl], isLearner }),
      );
    for (const role of ['leader', 'follower']) {
      await both(`remove an unknown member at a ${role}`, async (s) => s.remove(await s[role](), unknownId));
      await both(`update an unknown member at a ${role}`, async (s) => s.update(await s[role](), unknownId, nowhere));
      await both(`promote an unknown member at a ${role}`, async (s) => s.promote(await s[role](), unknownId));
      await both(`promote a voter at a ${role}`, async (s) => s.promoteWhenReady(await s[role](), s.id('m2')));
    }
  },

  async 'a learner that never starts'({ both }) {
    await both('add a learner', async (s) => s.add(await s.follower(), 'm4', { isLearner: true }));
    await both('members with one that has not started', (s) => s.listing('m1'));
    await both('add a second learner', (s) => s.add('m1', 'bad', { peerURLs: [nowhere], isLearner: true }));
    for (const role of ['leader', 'follower'])
      await both(`promote it at a ${role}`, async (s) => s.promote(await s[role](), s.id('m4')));
    await both('move leadership to it', async (s) => s.move(await s.leader(), s.id('m4')));
    await both('remove it', (s) => s.remove('m3', s.id('m4')));
    await both('remove it again', (s) => s.remove('m3', s.id('m4')));
    await both('update the removed member', (s) => s.update('m3', s.id('m4'), nowhere));
    await both('promote the removed member', async (s) => s.promote(await s.leader(), s.id('m4')));
  },

  async 'what a learner serves'({ each, both }) {
    await both('add another learner', (s) => s.add('m2', 'm5', { isLearner: true }));
    await each(async (s) => {
      s.start('m5', s.list(...founders, 'm5'), 'existing');
      await s.meet(4);
      await s.untilLed('m5');
      await s.untilVersion('3.7.0', 'm5');
    });
    await both('its status', (s) => s.summary('m5'));
    await both('its members', (s) => s.listing('m5', false));
    const calls = [
      [KV.method.range, { key, serializable: true }],
      [KV.method.range, { key }],
      [KV.method.put, { key }],
      [Maintenance.method.hashKV],
      [Lease.method.leaseGrant, { TTL: 10n }],
      [Health.method.check],
      [Maintenance.method.snapshot],
      [Cluster.method.memberRemove, { ID: unknownId }],
    ];
    for (const [method, request] of calls)
      await both(method.name, (s) => outcomeOf(s.call('m5', method, request).then(() => 'served')));
    for (const method of [Watch.method.watch, Lease.method.leaseKeepAlive])
      await both(method.name, async (s) =>
        outcomeOf((await s.members.m5.grpc.open(method)).next().then(() => 'served')),
      );
    for (const path of ['/health', '/readyz', '/livez', '/version'])
      await both(path, async (s) => {
        // The checks are listed in random order.
        const lines = (await fetched(s.members.m5.url + path)).split('\n');
        return lines.map((line) => line.slice(Math.max(0, line.indexOf('[')))).sort();
      });
  },

  async 'the leadership moves'({ both }) {
    await both('asked of a follower', async (s) => s.move(await s.follower(), s.id('m1')));
    await both('to nobody', async (s) => s.move(await s.leader(), unknownId));
    await both('to the leader', async (s) => s.move(await s.leader(), s.id(await s.leader())));
    await both('to a follower, and whether it leads', async (s) => {
      const to = await s.follower();
      return [await s.move(await s.leader(), s.id(to)), (await s.leader()) === to];
    });
    await both('how a stopped leader ends, and what it logs', async (s) => {
      const old = await s.leader();
      const end = await s.members[old].stop();
      const logged = s.logged(old, ['leadership transfer starting', 'leadership transfer finished']);
      await s.leader(old);
      s.start(old, ignoredList, 'new');
      await s.untilLed(old);
      return [end, logged];
    });
  },

  async 'the learner is promoted'({ each, both }) {
    const applied = async (s, at) => (await s.status(at)).raftAppliedIndex;
    await each((s) =>
      waitFor('the learner', async () => (await applied(s, 'm5')) === (await applied(s, await s.leader()))),
    );
    await both('at a follower', async (s) => s.promoteWhenReady(await s.follower(), s.id('m5')));
    await both('again, at the leader', async (s) => s.promoteWhenReady(await s.leader(), s.id('m5')));
    await each(async (s) => {
      await waitFor('a voter', async () => (await s.status('m5')).isLearner === false);
      await s.untilLed('m5');
    });
    await both('its status', (s) => s.summary('m5'));
    await both('a put on it', (s) => put(s, 'm5'));
    await both('a second URL', (s) => s.update('m1', s.id('m5'), s.members.m5.peerUrl, 'http://127.0.0.1:2'));
    await both('one URL again', (s) => s.update('m1', s.id('m5'), s.members.m5.peerUrl));
  },

  /** Four members have started. Voters can be added only as long as these four are a quorum. */
  async 'changes that would cost the quorum'({ each, both }) {
    await each((s) => s.untilTrusted());
    const idle = (port) => ({ peerURLs: [`http://127.0.0.1:${port}`] });
    for (let i = 0; i < 5; i++) await both(`add idle voter ${i}`, (s) => s.add('m1', `idle${i}`, idle(10 + i)));
    await both('remove one of the four that run', (s) => s.remove('m1', s.id('m5')));
    await both('add a learner', (s) => s.add('m1', 'idle9', { ...idle(20), isLearner: true }));
    await both('remove it', (s) => s.remove('m1', s.id('idle9')));
    for (let i = 0; i < 4; i++) await both(`remove idle voter ${i}`, (s) => s.remove('m2', s.id(`idle${i}`)));
    await both('members after all that', (s) => s.listing('m3'));
    await both('kill two of four, one after the other, and remove members', async (s) => {
      await s.move(await s.leader(), s.id('m1'));
      await waitFor('m1 to lead', async () => (await s.leader()) === 'm1');
      await s.kill('m5');
      const results = [await s.remove('m2', s.id('m5'))];
      await s.kill('m3');
      results.push(await s.remove('m1', s.id('m2')), await s.remove('m1', s.id('m1')));
      return [...results, await s.remove('m2', s.id('m3'))];
    });
    await both('add a replacement', (s) => s.add('m1', 'm6'));
    await each((s) => s.start('m6', s.list('m1', 'm2', 'm6'), 'existing') && s.meet(3));
  },

  async 'removed members come back'({ both }) {
    for (const name of ['m3', 'm5'])
      await both(`how ${name} ends, and what it logs`, (s) => {
        s.start(name, s.list(...founders, 'm5'), 'existing');
        // Unlike etcd, a member that has only a peer's word for its removal does not advise deleting its data.
        return endOfRemoved(s, name, s.program === 'etcd' ? deleteData : 'a peer reports that this member was removed');
      });
  },

  async 'members start with wrong flags'({ each, both }) {
    const start = (what, name, list, state = 'existing') => both(what, (s) => failedStart(s, name, list(s), state));
    await start('one that the flags do not name', 'w1', (s) => s.list('m1', 'm2'));
    await start('one that the cluster was not told of', 'w2', (s) => s.list('m1', 'm2', 'm6', 'w2'));
    await start('one that names too few', 'w3', (s) => s.list('m1', 'w3'));
    await start('one in the place of another', 'w4', (s) => s.list('m1', 'm2', 'w4'));
    await start('one whose peers are not there', 'w5', (s) => s.list('w6', 'w5'));
    await start('one at the URL of another', 'w7', (s) => `${s.list('w7')},other=${s.members.w7.peerUrl}`, 'new');
    await each(async ({ members: { m2 } }) => {
      await m2.stop();
      renameSync(m2.dataDir, `${m2.dataDir}.kept`);
    });
    // The id depends only on the URLs.
    await start('one that was there before, as if it were new', 'm2', (s) => s.list(...founders), 'new');
    await each((s) => {
      const { dataDir } = s.members.m2;
      rmSync(dataDir, { recursive: true, force: true });
      renameSync(`${dataDir}.kept`, dataDir);
      s.start('m2', '', 'new');
      return s.untilLed('m2');
    });
  },

  async 'the leader is removed'({ each, both }) {
    await each((s) => s.untilTrusted());
    // This asks a follower, because a Go leader may learn of its own removal from others before it responds.
    await both('the response, and how it ends', async (s) => {
      const leader = await s.leader();
      const result = await s.remove(await s.follower(), s.id(leader));
      const end = await endOfRemoved(s, leader, deleteData);
      await s.leader(leader);
      return [result.header ?? result, result.members?.length, end];
    });
    await both('update a member to the URL of another', (s) =>
      s.update(s.anyone, s.id('m6'), s.members[s.anyone].peerUrl),
    );
    await both('what is left', async (s) => [(await s.membersAt(s.anyone)).length, await put(s, s.anyone, 'after')]);
  },

  async 'a downgrade'({ each, both }) {
    const ask = async (action, ...versions) => {
      for (const version of versions)
        await both(`${action} "${version}"`, (s) =>
          s.downgrade(DowngradeRequest_DowngradeAction[action] ?? 7, version),
        );
    };
    const invalid = ['3.5', '3.7', '3.8', '4.6', '', 'x', '3', '3.6.x', '3.6.0.0', 'v3.6'];
    await ask('VALIDATE', '3.6', '3.6.0', '3.6.5', ...invalid);
    await ask('ENABLE', ...invalid);
    await ask('CANCEL', '');
    await ask('an unknown action', '3.6');
    await ask('ENABLE', '3.6', '3.6', '3.5');
    await ask('VALIDATE', '3.6', '3.5');
    await each((s) => s.untilVersion('3.6.0', s.anyone));
    await both('status on the way down', (s) => s.summary(s.anyone));
    await both('/downgrade/enabled', (s) => fetched(`${s.members[s.anyone].peerUrl}/downgrade/enabled`));
    await ask('VALIDATE', '3.5', '3.6');
    await ask('CANCEL', '');
    await each((s) => s.untilVersion('3.7.0', s.anyone));
    await both('status afterwards', (s) => s.summary(s.anyone));
  },

  async 'one member is forced to go on alone, and the cluster grows again'({ sides, each, both, compare }) {
    const asLast = (name, results) => JSON.stringify(results).replaceAll(name, 'the last');
    const startAlone = (s, name, ...flags) => {
      s.start(name, ignoredList, 'new', ...flags);
      return waitFor(`${name} to lead`, async () => (await s.leader()) === name);
    };
    await both('a put, members and status', async (s) => {
      const name = s.anyone;
      for (const member of Object.values(s.members)) await member.stop('SIGKILL');
      await startAlone(s, name, '--force-new-cluster');
      const results = [await put(s, name, 'alone'), await s.listing(name), await s.summary(name)];
      return asLast(name, [...results, s.logged(name, ['forcing restart member'], 'level')]);
    });
    await both('start it again, without force, and add a member', async (s) => {
      const name = s.anyone;
      const end = await s.members[name].stop();
      await startAlone(s, name);
      const added = await s.add(name, 'm7');
      s.joinedMs = performance.now();
      s.start('m7', s.list(name, 'm7'), 'existing');
      await s.meet(2);
      return asLast(name, [end, added]);
    });
    // The members do not trust each other yet. On a slow machine they do before the responses come, which are then not judged.
    const early = async (what, ask) => {
      const results = await each(ask);
      if (sides.every(({ joinedMs }) => performance.now() - joinedMs < trustedAfterMs)) compare(what, results);
    };
    await early('add a voter right after another', (s) => s.add(s.anyone, 'early', { peerURLs: [nowhere] }));
    await early('remove the one that has just joined', (s) => s.remove(s.anyone, s.id('m7')));
  },
};

async function endOfRemoved(s, name, advice) {
  const end = await s.members[name].process.ended();
  const logged = s.logged(name, ['server error', advice], 'level', 'error').replaceAll(advice, 'ADVICE');
  // If etcd is removed before it serves, it exits with 0 or 1, depending on which of two goroutines runs first.
  return [s.program === 'etcd' && end === 1 ? 0 : end, logged];
}

async function failedStart(s, name, list, state) {
  const end = await s.start(name, list, state).process.ended();
  const logged = s.logged(name, ['discovery failed', 'failed to start'], 'error');
  // etcd prints its members in random order, and which of them it compared last depends on the ids.
  return [end, logged.replace(/\{ClusterID.*RemovedMemberIDs:\[\]\}/, '').replaceAll(/ != "[^"]*"/g, '')];
}
