/**
 * `node tests/e2e/client/cluster.js`: our client with clusters whose members fail.
 *
 * Clusters of both kinds, with and without TLS and users. While clients write and read, the leader is paused, killed and
 * stopped. No read may fail, and the history must be correct: no write is lost or applied twice, and no read is stale.
 */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../dist/client/index.js';
import { grpcCode } from '../../../dist/wire/grpc/service.js';
import { Certificates } from '../../harness/certificates.js';
import { startCluster } from '../../harness/cluster.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { Recorder } from './recorder.js';
import { enableAuth } from './sure-changes.js';

const workers = 20;
/** Writes that must succeed in each situation. */
const writesEach = 200;
/** A member waits for 7 seconds for the answer to a write that it has passed to a leader that died. */
const writeTimeoutMs = 2_000;
const expected = new Set([grpcCode.unavailable, grpcCode.deadlineExceeded]);
/** Nothing that works takes this long, even on a busy machine. */
const timeouts = { requestTimeoutMs: 180_000, dialTimeoutMs: 180_000, keepaliveTimeoutMs: 1_000 };
const root = { user: 'root', password: 'secret' };

/** Writes and reads until it is told to stop. */
class Load {
  recorder = new Recorder('load/');
  #acknowledged = 0;
  #isOver = false;

  constructor(etcd) {
    this.done = Promise.all(Array.from({ length: workers }, (_, worker) => this.#work(etcd, worker)));
  }

  async #work(etcd, worker) {
    const { problems } = this.recorder.history;
    for (let i = 0; !this.#isOver; i++) {
      const name = `${worker}/${i}`;
      try {
        await this.recorder.put(etcd, name, { timeoutMs: writeTimeoutMs });
      } catch ({ code, message }) {
        if (!expected.has(code)) problems.add(`unexpected error of a write: ${message}`);
        continue;
      }
      this.#acknowledged++;
      await this.recorder.get(etcd, name).catch(({ message }) => problems.add(`a read has failed: ${message}`));
    }
  }

  more() {
    const wanted = this.#acknowledged + writesEach;
    return waitFor(`${writesEach} more writes`, () => this.#acknowledged >= wanted);
  }

  stop() {
    this.#isOver = true;
    return this.done;
  }
}

async function disturb(cluster, load) {
  await load.more();
  const paused = await cluster.leader();
  paused.pause();
  await load.more();
  paused.resume();
  for (const signal of ['SIGKILL', 'SIGTERM']) {
    const stopped = await cluster.leader();
    await stopped.stop(signal);
    await load.more();
    await cluster.start(stopped).ready();
  }
  await load.more();
}

for (const [program, isSecure] of [
  ['etcd', false],
  ['etcd', true],
  ['quorate', true],
]) {
  test(`our client gets through failures of ${program}${isSecure ? ' with TLS and users' : ''}`, async (t) => {
    const certificates = isSecure ? new Certificates(tempDir(t)) : undefined;
    const cluster = await startCluster(t, { programs: [program, program, program], certificates });
    if (isSecure) await enableAuth(cluster.members[0].connect(), root);
    const etcd = connect(cluster.urls, {
      ...timeouts,
      ...(isSecure && { tls: certificates.client('good'), auth: root }),
    });
    defer(t, () => etcd.close());
    const load = new Load(etcd);
    await disturb(cluster, load).finally(() => load.stop());
    const { problems } = await load.recorder.check(etcd);
    t.diagnostic(JSON.stringify(load.recorder.history.counts()));
    deepEqual(problems.slice(0, 20), []);
  });
}
