/**
 * `node tests/e2e/client/cluster.js`: our client with clusters whose members fail.
 *
 * Clusters of both kinds, with and without TLS and users. While clients write and read, members are paused, killed and
 * stopped. Reads must not fail, and see what was written before. Each write has a key of its own, so its version shows
 * whether it was applied twice.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startCluster } from '../../../bench/cluster.js';
import { text, utf8 } from '../../../dist/base/bytes.js';
import { Channel } from '../../../dist/client/channel/channel.js';
import { connect } from '../../../dist/client/index.js';
import { kvService, maintenanceService } from '../../../dist/gen/api.js';
import { grpcCode } from '../../../dist/wire/grpc/service.js';
import { Certificates } from '../../harness/certificates.js';
import { Verdict } from '../../harness/verdict.js';
import { enableAuth } from './sure-changes.js';

const workers = 20;
/** Writes that must succeed in each situation. */
const writesEach = 200;
/** A member waits for 7 seconds for the answer to a write that it has passed to a leader that died. */
const writeTimeoutMs = 2_000;
const expected = new Set([grpcCode.unavailable, grpcCode.deadlineExceeded]);
/** Nothing that works takes this long, even on a busy machine. */
const patienceMs = 180_000;
const patient = { requestTimeoutMs: patienceMs, dialTimeoutMs: patienceMs, keepaliveTimeoutMs: 1_000 };
const root = { user: 'root', password: 'secret' };

const work = mkdtempSync(join(tmpdir(), 'quorate-client-cluster-'));
mkdirSync(join(work, 'certificates'));
const certificates = new Certificates(join(work, 'certificates'));
certificates.issue('server', { hosts: ['127.0.0.1'] });

const path = (name) => certificates.path(name);
const serverTls = { cert: path('server.crt'), key: path('server.key') };
const clientTls = { ca: path('authority.crt'), cert: path('good.crt'), key: path('good.key') };

/** Writes and reads until it is told to stop. */
class Load {
  acknowledged = new Set();
  /** Errors of writes, which may have been applied or not. */
  failures = [];
  problems = [];
  #channel;
  #isOver = false;

  constructor(channel) {
    this.#channel = channel;
    this.done = Promise.all(Array.from({ length: workers }, (_, worker) => this.#work(worker)));
  }

  async #work(worker) {
    for (let i = 0; !this.#isOver; i++) {
      const name = `load/${worker}/${i}`;
      try {
        await this.#channel.call(kvService.put, { key: utf8(name) }, { timeoutMs: writeTimeoutMs });
        this.acknowledged.add(name);
      } catch (cause) {
        this.failures.push(cause);
        continue;
      }
      await this.#check(name);
    }
  }

  async #check(name) {
    try {
      const { kvs } = await this.#channel.call(kvService.range, { key: utf8(name) });
      if (kvs.length !== 1) this.problems.push(`${name} was written, but not read`);
    } catch (cause) {
      this.problems.push(`a read has failed: ${cause.message}`);
    }
  }

  async more() {
    const wanted = this.acknowledged.size + writesEach;
    while (this.acknowledged.size < wanted) await new Promise((resolve) => setTimeout(resolve, 10));
  }

  stop() {
    this.#isOver = true;
    return this.done;
  }
}

const statusOf = (channel, { endpoint }) => channel.call(maintenanceService.status, {}, { endpoint });

async function leaderOf(channel, members) {
  for (;;) {
    for (const member of members) {
      const { leader, header } = await statusOf(channel, member);
      if (leader === header.memberId) return member;
    }
  }
}

async function survive(channel, { members }) {
  const load = new Load(channel);
  await load.more();
  const paused = await leaderOf(channel, members);
  process.kill(paused.pid, 'SIGSTOP');
  await load.more();
  process.kill(paused.pid, 'SIGCONT');
  for (const signal of ['SIGKILL', 'SIGTERM']) {
    const stopped = await leaderOf(channel, members);
    await stopped.stop(signal);
    await load.more();
    await stopped.start(async () => true);
    await statusOf(channel, stopped);
  }
  await load.more();
  await load.stop();
  return load;
}

async function judge(channel, { acknowledged, failures, problems }) {
  const { kvs } = await channel.call(kvService.range, { key: utf8('load/'), rangeEnd: utf8('load0') });
  const versions = new Map(kvs.map(({ key, version }) => [text(key), version]));
  for (const name of acknowledged) if (!versions.has(name)) problems.push(`${name} was acknowledged, but is lost`);
  for (const [name, version] of versions) if (version !== 1) problems.push(`${name} was applied ${version} times`);
  for (const { code, message } of failures)
    if (!expected.has(code)) problems.push(`unexpected error of a write: ${message}`);
  return [...new Set(problems)];
}

const verdict = new Verdict();
for (const [kind, isSecure] of [
  ['etcd', false],
  ['etcd', true],
  ['quorate', true],
]) {
  const cluster = await startCluster(kind, {
    dir: join(work, `${kind}-${isSecure}`),
    ready: async () => true,
    ...(isSecure && { tls: serverTls, flags: ['--client-cert-auth', `--trusted-ca-file=${clientTls.ca}`] }),
  });
  const options = { ...patient, endpoints: cluster.endpoint, ...(isSecure && { tls: clientTls }) };
  if (isSecure) {
    const etcd = connect(cluster.endpoint, options);
    await enableAuth(etcd, root);
    await etcd.close();
  }
  const channel = new Channel(isSecure ? { ...options, ...root } : options);
  const load = await survive(channel, cluster);
  const problems = await judge(channel, load);
  channel.close();
  await cluster.stop('SIGKILL');
  const what = `${kind}${isSecure ? ' with TLS and users' : ''}`;
  const counts = `${load.acknowledged.size} writes, ${load.failures.length} with an unknown outcome`;
  verdict.add(`${what}: ${counts}`, problems);
}

rmSync(work, { recursive: true, force: true });
verdict.end('client cluster');
