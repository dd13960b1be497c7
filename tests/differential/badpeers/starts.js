/** Members of both programs that start with wrong flags, or after their removal, beside a cluster under load. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { addMember, removeMember } from '../../harness/loaded-cluster/membership.js';
import { freePort } from '../../harness/member.js';
import { startProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

export const tokenFlag = '--initial-cluster-token=bad-peers';

export const wrongStarts = {
  removed: { programs: ['quorate', 'etcd', 'quorate', 'etcd', 'quorate'], play: removed },
  starts: { programs: ['quorate', 'etcd', 'quorate'], play: starts },
};

const programs = ['etcd', 'quorate'];
const deleteData = 'data-dir used by this member must be removed';
const reportedRemoval = 'a peer reports that this member was removed';
const removalLines = [
  'the member has been permanently removed from the cluster',
  'server error',
  'removed member',
  'closed etcd server',
  'closing etcd server',
  'discovery failed',
  deleteData,
  reportedRemoval,
];

const freeUrl = async () => `http://127.0.0.1:${await freePort()}`;

/** Some members were stopped when they were removed, and others had already left by themselves. */
async function removed(t, cluster) {
  const [wasStopped, hadLeft] = [{}, {}];
  for (const node of cluster.nodes.slice(1, 3)) {
    await cluster.stop(node, 'SIGKILL');
    await removeMember(cluster, node);
    wasStopped[node.program] = await comeBack(t, node);
  }
  for (const program of programs) {
    const node = await cluster.create(program);
    await addMember(cluster, node);
    await removeMember(cluster, node);
    hadLeft[program] = await comeBack(t, node);
  }
  for (const { etcd, quorate } of [wasStopped, hadLeft]) {
    // A Go member that is told to stop while it starts exits with either 0 or 1.
    equal(quorate.end, 0);
    // Unlike etcd, a member that has only a peer's word for its removal does not advise deleting its data.
    const ours = quorate.lines.includes(reportedRemoval) ? [...quorate.lines, deleteData] : quorate.lines;
    deepEqual(
      etcd.lines.filter((line) => !ours.includes(line)),
      [],
      `Quorate logs only ${quorate.lines}`,
    );
  }
}

async function comeBack(t, { member }) {
  const joining = [`--initial-cluster=${member.name}=${member.peerUrl}`, '--initial-cluster-state=existing'];
  const child = startProcess(t, commandOf(member.program, ...member.allFlags, ...joining));
  const end = await child.ended();
  return { end, lines: removalLines.filter((line) => child.logLines(line).length > 0) };
}

/** Both programs get the same flags, one after the other on the same ports. */
async function starts(t, cluster) {
  const members = cluster.nodes.map(({ member }) => member);
  const list = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`);
  const [client, peer, other, third] = [await freeUrl(), await freeUrl(), await freeUrl(), await freeUrl()];
  const flags = (state, initialCluster, ...more) => [
    ...urlFlags('x', client, peer),
    `--initial-cluster=${initialCluster}`,
    `--initial-cluster-state=${state}`,
    tokenFlag,
    ...more,
  ];
  const [own, go] = [`x=${peer}`, members[1]];
  const cases = {
    'a name that is not in the list': flags('new', `y=${peer}`),
    'an address that is not in the list': flags('new', `x=${other}`),
    'one address for two members': flags('new', `${own},y=${peer}`),
    'one name for two members': flags('new', `${own},x=${other}`),
    'more addresses than in the list': flags(
      'new',
      `${own},x=${other}`,
      `--initial-advertise-peer-urls=${peer},${third}`,
    ),
    'no member to join': flags('existing', `${own},y=${other}`),
    'joining without being added': flags('existing', `${own},${list}`),
    'joining with a member missing': flags('existing', `${own},${list.slice(0, 2)}`),
    'joining alone': flags('existing', own),
    'a list without addresses': flags('new', 'x'),
    'an empty list': flags('new', ''),
    'an unknown state': flags('newish', own),
    'a bad address': flags('new', own.replace('http', 'ftp')),
    'a member that has lost its data, as if it were new': flags(
      'new',
      list,
      `--name=${go.name}`,
      `--initial-advertise-peer-urls=${go.peerUrl}`,
    ),
  };
  for (const [name, args] of Object.entries(cases)) {
    await t.test(name, async () => {
      const ends = [];
      for (const program of programs) {
        const child = startEmpty(t, program, args);
        ends.push({ end: await child.ended(), error: lastError(child) });
      }
      deepEqual(ends[1], ends[0]);
    });
  }
  await t.test('another cluster token', () =>
    withAnotherToken(t, flags('new', `${own},${list}`, '--initial-cluster-token=another')),
  );
  await t.test('a second process on a data directory', () => twoOnOneDirectory(t, members));
}

const urlFlags = (name, client, peer) => [
  `--name=${name}`,
  `--listen-client-urls=${client}`,
  `--advertise-client-urls=${client}`,
  `--listen-peer-urls=${peer}`,
  `--initial-advertise-peer-urls=${peer}`,
];

const startEmpty = (t, program, args) => startProcess(t, commandOf(program, ...args, `--data-dir=${tempDir(t)}/data`));

/** The last log line at a level that ends the process, or the complaint about a flag. */
function lastError(child) {
  const fatal = child.logLines().findLast(({ level }) => level === 'fatal' || level === 'panic');
  const text = fatal
    ? `${fatal.msg}: ${fatal.error}`
    : (/.*invalid value.*/.exec(child.stderr + child.stdout)?.[0] ?? '');
  const masked = text.replace(/0x[\da-f]{6,}|quorate-test-\w+/g, '*');
  // Go prints members in the random order of its maps.
  const member = /&\{ID:.*?\}\}/g;
  const sorted = masked.match(member)?.sort();
  return masked.replace(member, () => sorted.shift());
}

/** Neither serves. Go starts, and the cluster ignores it. Quorate waits until the other cluster is gone. */
async function withAnotherToken(t, args) {
  const waits = 'it still runs a cluster that was founded with another token';
  const lines = [
    'request sent was ignored by remote peer due to cluster ID mismatch',
    'request sent was ignored; cluster ID mismatch',
    'request cluster ID mismatch',
    'published local member to cluster through raft',
    waits,
  ];
  for (const program of programs) {
    const child = startEmpty(t, program, args);
    const logged = () => lines.filter((line) => child.stderr.includes(line));
    await sleep(4000);
    await waitFor(`a line about the token from ${program}`, () => logged().length > 0 || !child.isRunning);
    ok(child.isRunning, child.tail);
    if (program === 'quorate') deepEqual(logged(), [waits]);
    await child.stop('SIGKILL');
  }
}

/** Both log that they wait. Go waits forever, and Quorate exits after ten seconds. */
async function twoOnOneDirectory(t, members) {
  const seconds = {};
  for (const { name, program, peerUrl, dataDir } of members.slice(0, 2)) {
    const own = [`--initial-advertise-peer-urls=${peerUrl}`, `--initial-cluster=${name}=${peerUrl}`];
    const flags = [...urlFlags(name, await freeUrl(), await freeUrl()), ...own, `--data-dir=${dataDir}`];
    seconds[program] = startProcess(t, commandOf(program, ...flags));
  }
  const waits = 'db file is flocked by another process, or taking too long';
  for (const program of programs) await waitFor(`${program} to wait`, () => seconds[program].stderr.includes(waits));
  equal(await seconds.quorate.ended(), 1);
  ok(seconds.etcd.isRunning);
  await seconds.etcd.stop('SIGKILL');
  ok(existsSync(members[0].dataDir));
}
