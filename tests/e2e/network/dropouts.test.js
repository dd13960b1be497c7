// Proves: with long timeouts for peers, neither side of a snapshot transfer gives up during a dropout of two minutes.
import { doesNotMatch, match } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../../harness/cluster.js';
import { Member } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const setLoopback = (state) => outputOf(['ip', 'link', 'set', 'lo', state]);

/** Sends half of a request to a peer port. The returned function sends the rest, and resolves to the answer. */
async function beginRequest(t, { url, peerPort }) {
  const { header, version } = await (
    await fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}' })
  ).json();
  const socket = connect(peerPort, '127.0.0.1').setEncoding('utf8');
  defer(t, () => void socket.destroy());
  const answer = once(socket, 'data').then(String, String);
  const head = [
    'POST /raft HTTP/1.1',
    'Host: localhost',
    `X-Etcd-Cluster-ID: ${BigInt(header.cluster_id).toString(16)}`,
    `X-Server-Version: ${version}`,
    'X-Min-Cluster-Version: 3.0.0',
    'Content-Length: 2',
  ];
  socket.write(`${head.join('\r\n')}\r\n\r\n\xff`, 'latin1');
  await once(socket, 'connect');
  return () => {
    socket.write('\xff', 'latin1');
    return answer;
  };
}

test('a dropout of 125 s', { timeout: 400_000 }, async (t) => {
  await setLoopback('up');
  const timeouts = ['--raft-read-timeout=10m', '--raft-write-timeout=10m'];
  const snapshots = ['--snapshot-count=5', '--snapshot-catchup-entries=1', '--snapshot-send-rate-megabytes=1'];
  const cluster = await startCluster(t, { programs: ['quorate'], flags: [...timeouts, ...snapshots] });
  const [leader] = cluster.members;
  const etcd = leader.connect();
  for (let i = 0; i < 50; i++) await etcd.put(`k${i}`, randomBytes(500_000));
  // A member of etcd gets the whole snapshot in one request, so the leader has data in flight when the link fails.
  const learner = await Member.create(t, { program: 'etcd', name: 'm2', dir: tempDir(t), flags: timeouts });
  await etcd.cluster.add([learner.peerUrl], { isLearner: true });
  cluster.join(learner);
  const log = () => readFileSync(leader.logFile, 'utf8');
  await waitFor('the transfer', () => learner.process.stderr.includes('receiving database snapshot'));
  const finishRequest = await beginRequest(t, leader);
  await sleep(1000);
  const logged = log().length;

  await setLoopback('down');
  await sleep(125_000);
  await setLoopback('up');

  await t.test('does not end the transfer at its sender', () => {
    doesNotMatch(log(), /sent database snapshot/);
    doesNotMatch(log().slice(logged), /failed to send database snapshot/);
  });
  await t.test('does not end a request at its receiver', async () =>
    match(await finishRequest(), /error unmarshalling raft message/),
  );
});
