// Proves: members are compared as in etcd's corrupt.go, and the alarm names those that differ from the majority.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../base/bytes.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import { type Fields, silentLogger } from '../../base/logger.js';
import { AlarmRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import type { PeerResponse } from '../../member/ports/peers.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import { decodeHashKvRequest, encodeHashKvResponse, type PeerHash } from '../../wire/messages/hash-kv-json.js';
import { EtcdChecks } from './etcd-checks.js';
import type { HashKvResult } from './kv-hasher.js';

const ids = [1n, 2n, 3n] as MemberId[];
const [own = 1n as MemberId] = ids;
const hashed = (revision: number, hash: number, compactRevision = -1, current = revision): PeerHash => ({
  revision,
  hash,
  compactRevision,
  current,
});
const says = (hash: PeerHash): PeerResponse => ({ status: 200, body: encodeHashKvResponse(hash) });
const rejects = (status: number, reason: string): PeerResponse => ({ status, body: utf8(`${reason}\n`) });

class Cluster {
  /** This member's own hashes, in the order in which they are requested. */
  readonly local: PeerHash[] = [];
  hashes: KvHash[] = [];
  /** By member and revision. A member without an entry does not answer. */
  readonly responses = new Map<string, PeerResponse>();
  readonly alarms: bigint[] = [];
  readonly requests: string[] = [];
  readonly lines: { level: string; message: string; fields: Fields }[] = [];
  /** While this is set, it collects the responses instead of delivering them. */
  delayed: (() => void)[] | undefined;
  readonly checker: EtcdChecks;

  constructor(size = 3, learner?: bigint) {
    const record =
      (level: string) =>
      (message: string, fields: Fields = {}) =>
        void this.lines.push({ level, message, fields });
    this.checker = new EtcdChecks({
      members: {
        list: () =>
          ids.slice(0, size).map((id) => ({ ...blank, id, isLearner: id === learner, peerUrls: [`http://${id}`] })),
      },
      peers: {
        request: (id, { method, path, headers, body }, onResponse) => {
          equal(`${method} ${path} ${headers['X-Etcd-Cluster-ID']}`, 'GET /members/hashkv c1');
          const question = `${id}@${decodeHashKvRequest(body)}`;
          this.requests.push(question);
          const respond = () => onResponse(this.responses.get(question));
          if (this.delayed === undefined) respond();
          else this.delayed.push(respond);
        },
      },
      log: { ...silentLogger, info: record('info'), warn: record('warn'), error: record('error') },
      hashing: { hashKv: (_revision, done) => done(this.#next()) },
      store: { hashes: this },
      member: {
        memberId: own,
        clusterId: 0xc1n as ClusterId,
        requestTimeoutMs: 7000,
        readIndex: (waiter) => waiter.confirmed(),
        propose: (_field, bytes) => this.alarms.push(fromBinary(AlarmRequestSchema, bytes).memberID),
      },
    });
  }

  get all(): readonly KvHash[] {
    return this.hashes;
  }

  /** Takes the lines logged so far, without their fields. */
  takeLines(): string[] {
    return this.lines.splice(0).map(({ level, message }) => `${level}: ${message}`);
  }

  #next(): HashKvResult {
    const next = this.local.shift();
    return next === undefined ? { ok: false, error: 'compacted' } : { ok: true, ...next };
  }

  atStart(): string | undefined {
    let found: string | undefined = 'not done';
    this.checker.checkAtStart((error) => {
      found = error;
    });
    return found;
  }

  /** Returns the error that the check has logged, if any. */
  now(): unknown {
    this.checker.checkNewest();
    const last = this.lines.at(-1);
    if (last?.message === 'failed to check hash KV') return last.fields.error;
    equal(last?.message, 'finished peer corruption check');
    return undefined;
  }

  compactions(): readonly bigint[] {
    this.checker.checkCompactions();
    equal(this.lines.at(-1)?.message, 'finished compaction hash check');
    return this.alarms.splice(0);
  }
}

const blank = { name: '', clientUrls: [] };

test('before a member serves, only a different hash of the same history counts against it', () => {
  const cluster = new Cluster();
  const start = (second: PeerResponse | undefined, third: PeerResponse | undefined) => {
    cluster.local.push(hashed(10, 7, 3));
    cluster.responses.clear();
    if (second !== undefined) cluster.responses.set('2@10', second);
    if (third !== undefined) cluster.responses.set('3@10', third);
    return cluster.atStart();
  };
  equal(start(says(hashed(10, 7, 3)), says(hashed(10, 7, 3))), undefined);
  equal(start(undefined, says(hashed(10, 8, 5))), undefined, 'a different compaction');
  equal(
    start(rejects(400, 'mvcc: required revision is a future revision'), rejects(412, 'cluster ID mismatch')),
    undefined,
  );
  equal(start(rejects(400, 'mvcc: required revision has been compacted'), rejects(500, 'what')), undefined);
  equal(start(says(hashed(10, 7, 3)), says(hashed(10, 8, 3))), undefined, 'a majority has its hash');
  equal(start(undefined, says(hashed(10, 8, 3))), '1 found data inconsistency with peers');
  equal(start(says(hashed(10, 8, 3)), says(hashed(10, 8, 3))), '1 found data inconsistency with peers');
  equal(cluster.atStart(), '1 failed to fetch hash (etcdserver: mvcc: required revision has been compacted)');
  deepEqual(cluster.alarms, []);
});

test('the newest history: every kind of difference, and one alarm per check', () => {
  const cluster = new Cluster();
  const check = (first: PeerHash, second: PeerHash, peer: PeerHash | undefined, other = peer) => {
    cluster.local.push(first, second);
    cluster.responses.clear();
    if (peer !== undefined) cluster.responses.set(`2@${first.revision}`, says(peer));
    if (other !== undefined) cluster.responses.set(`3@${first.revision}`, says(other));
    equal(cluster.now(), undefined);
    return cluster.alarms.splice(0);
  };
  const good = hashed(10, 7);
  deepEqual(check(good, good, good), []);
  deepEqual(check(good, good, undefined), []);
  deepEqual(check(good, hashed(12, 9), hashed(10, 7, -1, 11)), [], 'writes continued');
  deepEqual(check(good, hashed(10, 8), good), [1n], 'the leader itself changed without a write');
  deepEqual(check(good, good, good, hashed(10, 8)), [3n]);
  deepEqual(
    check(good, good, hashed(10, 8), hashed(10, 8)),
    [2n],
    'only the first is named, because the others may follow from it',
  );
  deepEqual(check(good, good, hashed(10, 7, -1, 11)), [2n], 'a follower is ahead of the leader');
  deepEqual(check(good, good, hashed(10, 7, 4)), [2n], 'a follower compacted what the leader has not');
  deepEqual(check(hashed(10, 7, 2), hashed(12, 5, 4), hashed(10, 9, 4)), [], 'compacted between the two measurements');
  deepEqual(check(hashed(10, 7, 2), hashed(12, 5, 4), hashed(10, 9, 2)), [2n], 'not compacted in between');
  equal(cluster.now(), 'etcdserver: mvcc: required revision has been compacted');
});

test('compactions: the newest one that all members remember, and only once', () => {
  const cluster = new Cluster();
  cluster.hashes = [
    { revision: 10, hash: 1, compactRevision: -1 },
    { revision: 20, hash: 2, compactRevision: 10 },
    { revision: 30, hash: 3, compactRevision: 20 },
  ];
  cluster.responses.set('2@30', says(hashed(30, 3, 20)));
  cluster.responses.set('2@20', says(hashed(20, 2, 10)));
  cluster.responses.set('3@20', says(hashed(20, 2, 10)));
  deepEqual(cluster.compactions(), []);
  deepEqual(cluster.requests.splice(0), ['2@30', '3@30', '2@20', '3@20']);
  deepEqual(cluster.compactions(), []);
  deepEqual(cluster.requests.splice(0), ['2@30', '3@30'], 'an equal compaction is not checked again');
  cluster.responses.set('3@30', says(hashed(30, 4, 20)));
  deepEqual(cluster.compactions(), [3n], 'two members agree');
  cluster.responses.set('2@30', says(hashed(30, 4, 20)));
  deepEqual(cluster.compactions(), [1n], 'the two others agree, but not with the leader');
  cluster.responses.set('3@30', says(hashed(30, 5, 20)));
  deepEqual(cluster.compactions(), [0n], 'no two members agree');
  cluster.responses.set('3@30', says(hashed(30, 4, 12)));
  cluster.responses.set('2@30', says(hashed(30, 3, 20)));
  deepEqual(cluster.compactions(), [], 'different earlier compactions cannot be compared');
});

test('if no key was alive, different hashes raise no alarm', () => {
  const cluster = new Cluster();
  cluster.hashes = [{ revision: 10, hash: 1, compactRevision: 4, hasNoKeys: true }];
  for (const id of [2, 3]) cluster.responses.set(`${id}@10`, says(hashed(10, 2, 4)));
  deepEqual(cluster.compactions(), []);
  const nothing = { ...hashed(10, 1, 4), hasNoKeys: true };
  cluster.local.push(nothing, { ...nothing, hash: 3 });
  equal(cluster.now(), undefined);
  deepEqual(cluster.alarms, []);
  cluster.local.push(nothing);
  equal(cluster.atStart(), undefined);
});

test('with two members, the corrupt one cannot be named; with one, there is nothing to compare', () => {
  const two = new Cluster(2);
  two.hashes = [{ revision: 10, hash: 1, compactRevision: -1 }];
  two.responses.set('2@10', says(hashed(10, 2)));
  deepEqual(two.compactions(), [0n]);
  const alone = new Cluster(1);
  alone.hashes = two.hashes;
  alone.local.push(hashed(5, 5), hashed(5, 5), hashed(5, 5));
  deepEqual(alone.compactions(), []);
  equal(alone.atStart(), undefined);
  equal(alone.now(), undefined);
});

test('a regular check does not start again before its last run has ended', () => {
  for (const check of ['checkNewest', 'checkCompactions'] as const) {
    const cluster = new Cluster(2);
    cluster.hashes = [{ revision: 10, hash: 1, compactRevision: -1 }];
    cluster.local.push(hashed(10, 1), hashed(10, 1), hashed(10, 1));
    cluster.delayed = [];
    cluster.checker[check]();
    cluster.checker[check]();
    equal(cluster.requests.length, 1);
    cluster.delayed[0]?.();
    cluster.checker[check]();
    equal(cluster.requests.length, 2);
  }
});

test("the checks log etcd's lines", () => {
  const cluster = new Cluster();
  cluster.responses.set('2@10', says(hashed(10, 8, 3)));
  cluster.responses.set('3@10', says(hashed(10, 9, 5, 11)));
  cluster.local.push(hashed(10, 7, 3));
  cluster.atStart();
  deepEqual(cluster.takeLines(), [
    'info: starting initial corruption check',
    'warn: found different hash values from remote peer',
    'warn: found different compact revision values from remote peer',
  ]);
  cluster.local.push(hashed(10, 7, 3), hashed(10, 6, 3));
  cluster.now();
  deepEqual(cluster.takeLines(), [
    'warn: found hash mismatch',
    'warn: same compact revision then hashes must match',
    "warn: revision from follower must be less than or equal to leader's",
    "warn: compact revision from follower must be less than or equal to leader's",
    'info: finished peer corruption check',
  ]);
  cluster.hashes = [{ revision: 10, hash: 7, compactRevision: 3 }];
  cluster.compactions();
  deepEqual(cluster.takeLines(), [
    'info: starting compact hash check',
    "warn: Skipped peer's hash",
    'error: Detected compaction hash mismatch but cannot identify the corrupted members, so intentionally set the memberID as 0',
    'error: Detected compaction hash mismatch',
    'error: Detected compaction hash mismatch',
    'info: finished compaction hash check',
  ]);
});

test('a learner is not asked', () => {
  const cluster = new Cluster(3, 3n);
  cluster.local.push(hashed(10, 7), hashed(10, 7));
  cluster.responses.set('2@10', says(hashed(10, 7)));
  cluster.responses.set('3@10', says(hashed(10, 8)));
  equal(cluster.now(), undefined);
  deepEqual([cluster.requests, cluster.alarms], [['2@10'], []]);
});
