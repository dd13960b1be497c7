// Proves: a copy of a member's directory does not start as a second server, and a renamed or moved member does.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { ClusterId, MemberId } from '../../base/ids.js';
import type { Member } from '../../cluster/member.js';
import { RecordingLogger } from '../../server/fixtures/recording-logger.js';
import { startMember } from '../embed.js';
import { type ConfiguredMember, checkPlacement } from './copied-directory.js';

const dir = mkdtempSync(join(tmpdir(), 'quorate-copied-'));
after(() => rmSync(dir, { recursive: true }));

async function isWarned(name: string, port: number): Promise<boolean> {
  const log = new RecordingLogger();
  const member = await startMember({ name, dir, advertisePeerUrls: `http://127.0.0.1:${port}`, log });
  await member.close();
  return log.find('this data directory belongs to another member; was it copied?') !== undefined;
}

test('a sole member starts under any name and URL', async () => {
  equal(await isWarned('a', 1), false);
  equal(await isWarned('a', 2), false);
  equal(await isWarned('renamed', 1), false);
  equal(await isWarned('b', 2), true);
});

const identity = { memberId: 1n as MemberId, clusterId: 9n as ClusterId };
const urlsOf = (n: number) => [`http://127.0.0.1:${n}`];
const memberOf = (n: number): Member => ({
  id: BigInt(n) as MemberId,
  peerUrls: urlsOf(n),
  isLearner: false,
  name: `m${n}`,
  clientUrls: urlsOf(100 + n),
});
const three = [1, 2, 3].map(memberOf);
const moved = three.map((member) => (member.id === identity.memberId ? { ...member, peerUrls: urlsOf(5) } : member));
const clone = { name: 'm5', advertisePeerUrls: urlsOf(5) };

interface Scene {
  /** The member list of each member that runs. */
  readonly lists?: Record<string, readonly Member[]>;
  readonly stored?: readonly Member[];
  readonly clusterId?: ClusterId;
  /** The URLs that lead to the starting process. Default: the advertised ones. */
  readonly ownUrls?: readonly string[];
}

/** Starts on the directory of `m1`. */
async function start(flags: ConfiguredMember, scene: Scene = {}) {
  const { lists = {}, stored = three, clusterId = identity.clusterId, ownUrls = flags.advertisePeerUrls } = scene;
  const { kind } = await checkPlacement({ ...identity, members: stored }, flags, {
    log: new RecordingLogger(),
    clusterSeenBy: async ({ name }) => lists[name] && { id: clusterId, members: lists[name] },
    leadsHere: async ({ peerUrls }) => peerUrls.join() === ownUrls.join(),
  });
  return kind;
}

const original = { name: 'm1', advertisePeerUrls: urlsOf(1) };

test('another name and URL need a peer that confirms the move', async () => {
  const copied = /belongs to member 1 \(m1, http:..127.0.0.1:1\), and no peer confirms/;
  await rejects(start(clone), copied);
  await rejects(start(clone, { lists: { m2: three, m3: three } }), copied);
  await rejects(start(clone, { lists: { m2: moved }, clusterId: 8n as ClusterId }), copied);
  await rejects(start({ name: 'm2', advertisePeerUrls: urlsOf(2) }, { lists: { m3: three } }), copied, 'swapped');
  equal(await start(clone, { lists: { m2: three, m3: moved } }), 'start');
  equal(await start({ ...clone, isForced: true }), 'start');
  equal(await start({ ...clone, advertisePeerUrls: urlsOf(1) }, { lists: { m2: three } }), 'start');
});

test('under the same name, a member waits for the move to be recorded', async () => {
  const flags = { ...clone, name: 'm1' };
  for (const lists of [{}, { m2: three, m3: three }]) equal(await start(flags, { lists }), 'wait');
  equal(await start(flags, { lists: { m2: moved } }), 'start');
});

test('with an outdated or default peer URL in its flags, a member starts only at its listed address', async () => {
  for (const url of ['http://localhost:2380', 'http://127.0.0.1:0', 'http://outdated:2380']) {
    const startAt = (port: number, lists = {}) =>
      start({ name: 'm1', advertisePeerUrls: [url] }, { lists, ownUrls: urlsOf(port) });
    deepEqual(
      [await startAt(1), await startAt(5, { m2: three }), await startAt(5, { m2: moved })],
      ['start', 'wait', 'start'],
    );
  }
});

test('the directory that a move has left behind does not start', async () => {
  const lists = { m2: moved, m3: moved };
  equal(await start(original, { lists }), 'wait');
  equal(await start(original, { lists: { m2: moved } }), 'start', 'the peer may be the one that lags');
  equal(await start(original, { lists: { m2: moved, m3: three } }), 'start');
});

test('a restart waits for no peer whose response could not change the outcome', async () => {
  const replicas = three.map((member) => ({ ...member, isLearner: member.name !== 'm1' }));
  for (const [members, hanging] of [
    [three, 'm3'],
    [replicas, 'm2 m3'],
  ] as const) {
    const placement = checkPlacement({ ...identity, members }, original, {
      log: new RecordingLogger(),
      clusterSeenBy: async ({ name }) => (hanging.includes(name) ? new Promise(() => {}) : undefined),
      leadsHere: async () => false,
    });
    deepEqual(await placement, { kind: 'start' });
  }
});

test('a restored directory starts, unless it was restored for another member of a cluster', async () => {
  const restored = three.map((member) => ({ ...member, clientUrls: [] }));
  equal(await start(clone, { stored: restored.slice(0, 1) }), 'start');
  await rejects(start(clone, { stored: restored }), /was it copied/);
});
