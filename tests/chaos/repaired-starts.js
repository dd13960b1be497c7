// @ts-check
/**
 * Runs two members of a cluster under writes, starts the third on damaged copies of its data directory, one after the
 * other, and prints a line of JSON for each.
 *
 *     node repaired-starts.js PLAN FIRST
 */
import { readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { silentLogger } from '../../dist/base/logger.js';
import { connect } from '../../dist/client/index.js';
import { startEmbedded } from '../../dist/host/embedded.js';
import { call, logIn, readState } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';
import { writeDamaged } from './damages.js';

/** @import { Logger } from '../../dist/base/logger.js' */
/** @import { Damage, StoredFile } from './damages.js' */

/**
 * @typedef {{ name: string, peerUrl: string, files: StoredFile[] }} StoredMember
 * @typedef {{ healthy: StoredMember[], victim: StoredMember, damages: Damage[], scratch: string }} Plan
 */

/** @type {Plan} */
const plan = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8'));
const first = Number(process.argv[3]);
const kinds = { users: true, v2: true };
const startTimeoutMs = 60_000;

/**
 * @param {StoredMember} stored
 * @param {Damage} [damage]
 * @param {Logger} [log]
 */
function start({ name, peerUrl, files }, damage, log = silentLogger) {
  const dir = join(plan.scratch, name);
  rmSync(dir, { recursive: true, force: true });
  writeDamaged(dir, files, damage);
  // A short log keeps the cases equally cheap, however many came before.
  const member = { servesV2: true, heartbeatMs: 30, electionMs: 300, snapshotCount: 100, catchUpEntries: 100 };
  return startEmbedded({ dir, name, listenPeerUrls: peerUrl, member, log });
}

const healthy = await Promise.all(plan.healthy.map((stored) => start(stored)));
const urls = healthy.map(({ member }) => member.clientUrl);
const [url = ''] = urls;
const { alarms } = await call(url, 'alarm', {}, await logIn(url));
await call(url, 'alarm', { ...alarms[0], action: 'DEACTIVATE' }, await logIn(url));
const client = connect(urls, { auth: { user: 'root', password: 'secret' } });
const unchanging = withoutKeys(await readState(url, kinds));
/** @type {Map<string, string>} */
const acknowledged = new Map();
let writes = 0;

/** @param {Record<string, unknown>} state */
function withoutKeys({ keys, history, ...rest }) {
  return JSON.stringify(rest, (name, value) => (name === 'revision' || name === 'member' ? undefined : value));
}

/** Writes until the returned function is called. */
function keepWriting() {
  let isStopped = false;
  const writing = (async () => {
    while (!isStopped) {
      const [key, value] = [`written/${writes % 16}`, String(writes++)];
      acknowledged.delete(key);
      await client.put(key, value).then(
        () => acknowledged.set(key, value),
        () => {},
      );
      await sleep(10);
    }
  })();
  return () => {
    isStopped = true;
    return writing;
  };
}

/** Each copy lacks what the one before has acknowledged. A new term makes the leader forget that. */
async function beginTerm() {
  const assemblies = healthy.map(({ server }) => server.assembled);
  const replicas = assemblies.map(({ member }) => member);
  const leader = await waitFor('a leader', () => assemblies.find(({ member }) => member.isLeader));
  const { term } = leader.member;
  await waitFor('a new term', () => {
    const next = replicas.find(({ isLeader }) => !isLeader);
    if (replicas.some((each) => each.isLeader && each.term > term)) return true;
    if (next !== undefined) leader.loop.transferLeader(next.memberId);
    return false;
  });
}

/** @param {string} victimUrl */
async function differenceOf(victimUrl) {
  const state = /** @type {Record<string, any>} */ (await readState(victimUrl, kinds));
  if (withoutKeys(state) !== unchanging) return `leases, users or v2 keys differ: ${withoutKeys(state)}`;
  const decode = (/** @type {string} */ base64) => Buffer.from(base64, 'base64').toString();
  const found = new Map(state.keys.kvs.map((/** @type {any} */ kv) => [decode(kv.key), decode(kv.value ?? '')]));
  for (const [key, value] of acknowledged) if (found.get(key) !== value) return `${key}=${value} is lost`;
  const { revision, hash, compactRevision } = state.history;
  const wanted = await waitFor('a hash', async () =>
    call(url, 'hashKV', { revision }, await logIn(url)).catch(() => undefined),
  );
  const isEqual = isDeepStrictEqual([hash, compactRevision], [wanted.hash, wanted.compactRevision]);
  return isEqual ? undefined : `the hash is ${hash}, and not ${wanted.hash}`;
}

/** @param {Damage} damage */
async function outcomeOf(damage) {
  // With a damaged log, the leader must be made to send again what it counts as acknowledged.
  if (!damage.file.endsWith('.wal')) await beginTerm();
  /** @type {string | undefined} */
  let repaired;
  /** @type {Logger} */
  const log = Object.assign(Object.create(silentLogger), {
    /** @type {Logger['warn']} */
    warn(msg, { cause, error } = {}) {
      if (msg === 'repairing this member' && !String(error).startsWith('the leader counts')) repaired ??= String(cause);
    },
  });
  const stopWriting = keepWriting();
  const timeout = setTimeout(() => {
    throw new Error(`the member does not serve after ${JSON.stringify(damage)}`);
  }, startTimeoutMs);
  let started;
  try {
    started = await start(plan.victim, damage, log);
  } catch (cause) {
    const { message, whatToDo = '' } = /** @type {Error & { whatToDo?: string }} */ (cause);
    return { refusal: `${message}; ${whatToDo}` };
  } finally {
    clearTimeout(timeout);
    await stopWriting();
  }
  try {
    const wrong = await differenceOf(started.member.clientUrl);
    return wrong === undefined ? { isRight: true, repaired } : { wrong };
  } catch (cause) {
    return { wrong: String(cause) };
  } finally {
    await started.member.close();
  }
}

for (const damage of plan.damages.slice(first, first + 500))
  writeSync(1, `${JSON.stringify(await outcomeOf(damage))}\n`);
process.exit(0);
