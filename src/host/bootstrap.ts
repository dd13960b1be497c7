/**
 * Finds out who this member is when it starts for the first time: a founder of a new cluster, or a member that was
 * added to a running cluster, which tells its id. A member with a log does not need this.
 */

import { faultText } from '../base/fault.js';
import type { Parsed } from '../base/go-text.js';
import { idToHex, type MemberId } from '../base/ids.js';
import { parseJson } from '../base/json.js';
import type { Logger } from '../base/logger.js';
import { apiVersion } from '../base/version.js';
import { clusterIdOf } from '../cluster/ids.js';
import { bootstrapMembers, joiningMembers, type Local, type Named } from '../cluster/initial.js';
import { type Incompatibility, incompatibility, memberAmong, type RunningCluster } from '../cluster/joining.js';
import type { Member } from '../cluster/member.js';
import { type Resolve, unresolved } from '../cluster/same-urls.js';
import { membershipTexts } from '../cluster/texts.js';
import { shortVersion } from '../cluster/version.js';
import type { Identity } from '../disk/storage.js';
import { type AskOptions, get } from '../net/ask.js';
import { resolverFor } from '../net/resolve-urls.js';
import { askForMembers, clusterAt, membersTimeoutMs } from '../net/running-cluster.js';
import type { SecureDialing } from '../net/secure-dialing.js';
import { type Discovery, discover } from './discovery/discovery.js';

export interface BootstrapOptions extends Local {
  /** Finds the initial cluster. `initialCluster` is then ignored. */
  readonly discovery?: Discovery | undefined;
  readonly state: 'new' | 'existing';
  readonly learnersMax: number;
  /** Timeout for the members of a running cluster to report their versions. */
  readonly requestTimeoutMs: number;
  readonly log: Logger;
  /** For members with `https` URLs. */
  readonly dialing: SecureDialing;
}

export interface Bootstrap {
  readonly identity: Identity;
  /**
   * The members that a new cluster's log begins with. Empty if the cluster is running, because its leader sends the
   * log.
   */
  readonly founders: readonly Member[];
  /** Members to contact until the log says who the members are. */
  readonly members: readonly Member[];
}

/** Short, because the other members of a new cluster are usually not running yet. */
const probeTimeoutMs = 1000;

/** Rejects with etcd's text if this member cannot start. */
export async function bootstrapCluster(options: BootstrapOptions): Promise<Bootstrap> {
  const { discovery } = options;
  const named = discovery === undefined ? options : { ...options, ...(await discover(discovery, options)) };
  return named.state === 'new' ? foundCluster(named) : joinCluster(named);
}

async function foundCluster(options: BootstrapOptions): Promise<Bootstrap> {
  const { advertisePeerUrls, log, dialing } = options;
  const { own, members } = await withNames(
    (resolve) => bootstrapMembers(options, resolve),
    () => [...advertisePeerUrls, ...ownUrls(options)],
    log,
  );
  const running = await probe(urlsOfOthers({ own, members }), { timeoutMs: probeTimeoutMs, dialing });
  const known = running?.members.find(({ id }) => id === own.id);
  if (known !== undefined && known.clientUrls.length > 0) {
    throw new Error(`member ${idToHex(own.id)} has already been bootstrapped`);
  }
  const clusterId = clusterIdOf(members.map(({ id }) => id));
  return { identity: { memberId: own.id, clusterId }, founders: members, members };
}

async function joinCluster(options: BootstrapOptions): Promise<Bootstrap> {
  const { log, learnersMax, requestTimeoutMs, dialing } = options;
  const named = valueIn(joiningMembers(options));
  const asked = await askForMembers(urlsOfOthers(named), { timeoutMs: membersTimeoutMs, dialing }, log);
  if (!asked.ok) throw new Error(`cannot fetch cluster info from peer urls: ${asked.why}`);
  const running = asked.value;
  const own = await withNames(
    (resolve) => memberAmong(named, running, resolve),
    () => [...running.members, ...named.members].flatMap(({ peerUrls }) => peerUrls),
    log,
  );
  const others = running.members.filter(({ id }) => id !== own.id);
  if (!(await isCompatible(others, { timeoutMs: requestTimeoutMs, dialing }, log)))
    throw new Error('incompatible with current running cluster');
  if (running.members.filter(({ isLearner }) => isLearner).length > learnersMax) {
    throw new Error(membershipTexts.tooManyLearners);
  }
  return { identity: { memberId: own.id, clusterId: running.id }, founders: [], members: running.members };
}

/** Tries first without resolving host names, because most clusters use the same names everywhere. */
async function withNames<T>(
  read: (resolve: Resolve) => Parsed<T>,
  urls: () => readonly string[],
  log: Logger,
): Promise<T> {
  const plain = read(unresolved);
  return plain.ok
    ? plain.value
    : valueIn(read(await resolverFor(urls(), { log, isEnough: (resolve) => read(resolve).ok })));
}

function valueIn<T>(read: Parsed<T>): T {
  if (!read.ok) throw new Error(read.why);
  return read.value;
}

function ownUrls(options: BootstrapOptions): readonly string[] {
  const named = joiningMembers(options);
  return named.ok ? named.value.own.peerUrls : [];
}

function urlsOfOthers({ own, members }: Named): readonly string[] {
  return members
    .filter((member) => member !== own)
    .flatMap(({ peerUrls }) => peerUrls)
    .sort();
}

/** Asks all URLs at once, because members that are starting too accept connections but do not answer yet. */
async function probe(urls: readonly string[], ask: AskOptions): Promise<RunningCluster | undefined> {
  const answers = urls.map(async (url) => valueIn(await clusterAt(url, ask)));
  return Promise.any(answers).catch(() => undefined);
}

async function isCompatible(others: readonly Member[], ask: AskOptions, log: Logger): Promise<boolean> {
  const seen = await Promise.all(
    others.map(async (member) => {
      const answer = parseJson((await askMember(member, '/version', ask, log)) ?? '');
      const isTable = typeof answer === 'object' && answer !== null && 'etcdcluster' in answer;
      const clusterVersion = isTable && typeof answer.etcdcluster === 'string' ? answer.etcdcluster : undefined;
      return { id: member.id, clusterVersion };
    }),
  );
  let downgrading: string | undefined;
  for (const member of others) downgrading ??= await askMember(member, '/downgrade/enabled', ask, log);
  const why = incompatibility(seen, downgrading?.trim() === 'true');
  if (why !== undefined) logIncompatible(why, log);
  return why === undefined;
}

function logIncompatible(why: Incompatibility, log: Logger): void {
  if (why.bound === 'unknown') return;
  log.warn(`cluster version of remote member is not compatible; too ${why.bound}`, {
    'remote-member-id': idToHex(why.id),
    'remote-member-cluster-version': why.clusterVersion,
    'local-server-version': shortVersion(apiVersion),
  });
}

/** Asks the member's URLs one after the other, and returns the first body with status 200. */
async function askMember(
  { id, peerUrls }: { readonly id: MemberId; readonly peerUrls: readonly string[] },
  path: string,
  ask: AskOptions,
  log: Logger,
): Promise<string | undefined> {
  for (const url of peerUrls) {
    try {
      const { status, body } = await get(url, path, ask);
      if (status === 200) return body;
    } catch (cause) {
      const fields = { address: url + path, 'remote-member-id': idToHex(id), error: faultText(cause) };
      log.warn('failed to reach the peer URL', fields);
    }
  }
  return undefined;
}
