/**
 * Determines the identity of a member that starts without data. It may found a new cluster, join a running cluster that
 * has assigned its ID, or have lost its data. A member with a log skips this step.
 */

import { noQuotaPath } from '../../apply/quota.js';
import { faultText } from '../../base/fault.js';
import type { Parsed } from '../../base/go-text.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import { fieldOf, parseJson } from '../../base/json.js';
import type { Logger } from '../../base/logger.js';
import { apiVersion } from '../../base/version.js';
import { clusterIdFrom, hasOtherIds, hasRun } from '../../cluster/first-start.js';
import {
  bootstrapMembers,
  defaultClusterToken,
  joiningMembers,
  type Local,
  type Named,
} from '../../cluster/initial.js';
import { type Incompatibility, incompatibility, memberAmong } from '../../cluster/joining.js';
import type { Member } from '../../cluster/member.js';
import { type Resolve, unresolved } from '../../cluster/same-urls.js';
import { membershipTexts } from '../../cluster/texts.js';
import { shortVersion } from '../../cluster/version.js';
import type { Identity } from '../../disk/storage.js';
import { get, type RequestOptions } from '../../net/http-client.js';
import { resolverFor } from '../../net/resolve-urls.js';
import { askForMembers, membersTimeoutMs } from '../../net/running-cluster.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { type Discovery, discover } from './discovery/discovery.js';
import { pollPeers } from './peer-poll.js';
import { answerAsEmpty, type EarlyPorts, learnersMaxOf, stateOf } from './peer-states.js';
import type { JoinResult, Replacement } from './replacement/replacement.js';

export interface BootstrapOptions extends Local {
  /** Used to dial members with `https` URLs. */
  readonly dialing: SecureDialing;
  readonly ports: EarlyPorts;
  /** The identity in the log, if an earlier start created a log that is still empty. */
  readonly logged: Identity | undefined;
  /** Replaces a member that has lost its data. If unset, such a member is refused. */
  readonly replacement?: Replacement | undefined;
  /** Finds the initial cluster. `initialCluster` is then ignored. */
  readonly discovery?: Discovery | undefined;
  readonly state: 'new' | 'existing';
  /** Its data is quarantined. Members that were removed together must not found an empty cluster at the old addresses. */
  readonly isRejoining?: boolean;
  readonly learnersMax: number;
  /** `--replica`. Such a member founds no cluster, and joins one only as a learner. */
  readonly readReplica?: boolean;
  /** Timeout for the members of a running cluster to report their versions. */
  readonly requestTimeoutMs: number;
  readonly log: Logger;
}

export interface Bootstrap {
  readonly identity: Identity;
  /**
   * The members that a new cluster's log begins with. Empty if the cluster is running, because its leader sends the
   * log.
   */
  readonly founders: readonly Member[];
  /** The members to contact until the log provides the membership. */
  readonly members: readonly Member[];
  /** True if a peer reports that the cluster was founded without a quota. */
  readonly hasNoQuota?: boolean;
}

/** Rejects with etcd's error message if this member cannot start. */
export async function bootstrapCluster(options: BootstrapOptions): Promise<Bootstrap> {
  const { discovery, readReplica = false } = options;
  const mayOnlyFound = discovery !== undefined || (options.state === 'new' && options.replacement === undefined);
  if (readReplica && mayOnlyFound)
    throw new Error(
      '--replica cannot found a cluster: add this member with `quoratectl member add --replica`, and start it with --initial-cluster-state=existing',
    );
  const named = discovery === undefined ? options : { ...options, ...(await discover(discovery, options)) };
  const found = await (named.state === 'new' || named.replacement !== undefined
    ? foundOrJoin(named)
    : joinCluster(named));
  if (found.founders.length > 0) return found;
  return { ...found, hasNoQuota: await hasNoQuota(found, options) };
}

/**
 * Asks the peers whether the cluster runs without a quota. A timeout does not count as "no", because a member with a
 * lower quota than its cluster would stop all writes. etcd and older releases respond with 404.
 */
async function hasNoQuota(
  { members, identity }: Bootstrap,
  { requestTimeoutMs, dialing }: BootstrapOptions,
): Promise<boolean> {
  const urls = members.flatMap((member) => (member.id !== identity.memberId && hasRun(member) ? member.peerUrls : []));
  let isAnswered = urls.length === 0;
  const saysSo = async (url: string) => {
    const { status, body } = await get(url, noQuotaPath, { timeoutMs: requestTimeoutMs, dialing });
    isAnswered ||= status === 200 || status === 404;
    if (body.trim() !== 'true') throw new Error('it has a quota');
    return true;
  };
  if (await Promise.any(urls.map(saysSo)).catch(() => false)) return true;
  if (!isAnswered)
    throw new Error('cannot fetch cluster info from peer urls: no member reported whether the cluster has a quota');
  return false;
}

/** Waits for the peers to confirm whether this member is new. */
async function foundOrJoin(options: BootstrapOptions): Promise<Bootstrap> {
  const { advertisePeerUrls, log, dialing, ports, replacement, logged } = options;
  const named = await withNames(
    (resolve) => bootstrapMembers(options, resolve),
    () => [...advertisePeerUrls, ...ownUrls(options)],
    log,
  );
  const { own, members } = named;
  const clusterId = clusterIdFrom(named);
  const mayCreate = options.state === 'new' && options.readReplica !== true && options.isRejoining !== true;
  if (!mayCreate && members.length === 1) throw new Error('--initial-cluster names no other member to join');
  let isReplacing = false;
  if (members.length > 1) answerAsEmpty(ports, mayCreate ? clusterId : undefined, () => isReplacing);
  const hasOwnToken = options.token !== defaultClusterToken;
  const verdict = await pollPeers({ ...named, mayCreate, hasOwnToken, replaces: replacement !== undefined }, options);
  if (verdict.kind === 'create') return { identity: { memberId: own.id, clusterId }, founders: members, members };
  if (verdict.kind === 'join') return joinAs(verdict, options);
  const { cluster } = verdict;
  if (replacement === undefined)
    throw bootstrappedBefore(verdict.kind === 'lost' ? verdict.own : own, log, hasOtherIds(named, cluster));
  isReplacing = true;
  if (verdict.kind === 'lost')
    log.warn('this member has lost its data and is replacing itself', { 'lost-member-id': idToHex(verdict.own.id) });
  else log.info('this member has no data and is joining its running cluster', { 'cluster-id': idToHex(cluster.id) });
  const ask = { timeoutMs: options.requestTimeoutMs, dialing };
  // Check compatibility first, so that the old member is not removed for a replacement that cannot join.
  const others = cluster.members.filter((member) => verdict.kind !== 'lost' || member !== verdict.own);
  const why = await incompatibilityWith(others, ask, log);
  if (why !== undefined && why.bound !== 'unknown') throw new Error(incompatible);
  const request = { own, cluster, loggedId: logged?.memberId, stateOf: (member: Member) => stateOf(member, ask) };
  return bootstrapOf(
    await replacement.join({
      ...request,
      learnersMax: options.learnersMax,
      readReplica: options.readReplica,
      learnersMaxOf: (member) => learnersMaxOf(member, ask),
    }),
  );
}

/** `mayRebuild`: the flags may be those of a new cluster. */
function bootstrappedBefore({ id }: Member, log: Logger, mayRebuild = false): Error {
  log.info('this member has run before, but its data is gone', {
    'what-to-do': 'check --data-dir; if the data is lost, start with --replace-lost-member',
  });
  const rebuilding = mayRebuild ? '; to found a new cluster at its URLs, stop all members of the old one first' : '';
  return new Error(`member ${idToHex(id)} has already been bootstrapped${rebuilding}`);
}

async function joinCluster(options: BootstrapOptions): Promise<Bootstrap> {
  const { log, dialing, logged } = options;
  const named = valueIn(joiningMembers(options));
  const asked = await askForMembers(urlsOfOthers(named), { timeoutMs: membersTimeoutMs, dialing }, log);
  if (!asked.ok) throw new Error(`cannot fetch cluster info from peer urls: ${asked.why}`);
  const cluster = asked.value;
  const own = await withNames(
    (resolve) => memberAmong(named, cluster, resolve),
    () => [...cluster.members, ...named.members].flatMap(({ peerUrls }) => peerUrls),
    log,
  );
  // etcd does not check this. An existing but empty log is safe: the member stopped before it acknowledged anything.
  if (hasRun(own) && logged?.memberId !== own.id) throw bootstrappedBefore(own, log);
  return joinAs({ cluster, own }, options);
}

const incompatible = 'incompatible with current running cluster';

async function joinAs({ cluster, own }: JoinResult, options: BootstrapOptions): Promise<Bootstrap> {
  const { log, learnersMax, requestTimeoutMs, dialing, replacement } = options;
  if (options.readReplica === true && !own.isLearner)
    throw new Error(
      `member ${idToHex(own.id)} was added as a voter: start it without --replica, or remove it and add it again with --replica`,
    );
  const others = cluster.members.filter(({ id }) => id !== own.id);
  const why = await incompatibilityWith(others, { timeoutMs: requestTimeoutMs, dialing }, log);
  // A cluster that is still waiting for this member has no version yet.
  if (why !== undefined && (why.bound !== 'unknown' || replacement === undefined)) throw new Error(incompatible);
  if (cluster.members.filter(({ isLearner }) => isLearner).length > learnersMax) {
    throw new Error(membershipTexts.tooManyLearners);
  }
  return bootstrapOf({ cluster, own });
}

function bootstrapOf({ cluster, own }: JoinResult): Bootstrap {
  return { identity: { memberId: own.id, clusterId: cluster.id }, founders: [], members: cluster.members };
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

async function incompatibilityWith(others: readonly Member[], ask: RequestOptions, log: Logger) {
  const seen = await Promise.all(
    others.map(async (member) => {
      const answer = parseJson((await askMember(member, '/version', ask, log)) ?? '');
      const [clusterVersion, serverVersion] = ['etcdcluster', 'etcdserver']
        .map((name) => fieldOf(answer, name))
        .map((version) => (typeof version === 'string' ? version : undefined));
      return { id: member.id, clusterVersion, serverVersion };
    }),
  );
  let downgrading: string | undefined;
  for (const member of others) downgrading ??= await askMember(member, '/downgrade/enabled', ask, log);
  const why = incompatibility(seen, downgrading?.trim() === 'true');
  if (why !== undefined) logIncompatible(why, log);
  return why;
}

function logIncompatible(why: Incompatibility, log: Logger): void {
  if (why.bound === 'unknown') return;
  log.warn(`cluster version of remote member is not compatible; too ${why.bound}`, {
    'remote-member-id': idToHex(why.id),
    'remote-member-cluster-version': why.clusterVersion,
    'local-server-version': shortVersion(apiVersion),
  });
}

/** Tries the member's URLs in turn, and returns the body of the first 200 response. */
async function askMember(
  { id, peerUrls }: { readonly id: MemberId; readonly peerUrls: readonly string[] },
  path: string,
  ask: RequestOptions,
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
