/**
 * Determines the identity of a member that starts without data. It may create a new cluster, join a running cluster
 * that has assigned its ID, or have lost its data. A member with a log skips this step.
 */

import { noQuotaPath } from '../../apply/quota.js';
import { check } from '../../base/check.js';
import { errorText } from '../../base/error-text.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { Parsed } from '../../base/text/go-text.js';
import { fieldOf, parseJson } from '../../base/text/json.js';
import { apiVersion } from '../../base/version.js';
import { membershipErrors } from '../../cluster/error-texts.js';
import { type Caller, clusterIdFrom, type FirstStart, hasOtherIds, hasRun } from '../../cluster/first-start.js';
import {
  type BootstrapFlags,
  bootstrapMembers,
  defaultClusterToken,
  formatMembers,
  type InitialCluster,
  joiningMembers,
} from '../../cluster/initial.js';
import { checkVersions, findSelf, type Incompatibility, type RunningCluster } from '../../cluster/joining.js';
import type { Member } from '../../cluster/member.js';
import { noResolve, type Resolve } from '../../cluster/same-urls.js';
import { shortVersion } from '../../cluster/version.js';
import type { Identity } from '../../disk/storage.js';
import { get, type RequestOptions } from '../../net/http-client.js';
import { resolverFor } from '../../net/resolve-urls.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { pollPeers } from './peer-poll.js';
import { describeCaller, type EarlyPorts, learnersMaxOf, serveAsEmpty, stateOf } from './peer-states.js';
import { type PlanOptions, plannedCluster } from './planned-cluster.js';
import type { RecordFile } from './record-file.js';
import type { JoinResult, Replacement } from './replacement/replacement.js';

export interface BootstrapOptions extends BootstrapFlags, PlanOptions {
  /** Used to dial members with `https` URLs. */
  readonly dialing: SecureDialing;
  readonly ports: EarlyPorts;
  /** The identity in the log, if an earlier start created a log that is still empty. */
  readonly walIdentity: Identity | undefined;
  /** Replaces a member that has lost its data. If unset, such a member cannot start. */
  readonly replacement?: Replacement | undefined;
  /** True if the old data is quarantined. Members that were removed together must not create an empty cluster. */
  readonly isRejoining?: boolean;
  /** `--allow-absent-members`. */
  readonly allowsAbsent?: boolean;
  /** How long a founder listens for a cluster that still calls it. */
  readonly listenMs: number;
  /**
   * Remembers that a cluster has called. A supervisor restarts this member again and again, and one of those starts may
   * come while all its peers are down. It must not found an empty cluster then.
   */
  readonly callRecord?: RecordFile;
  readonly learnersMax: number;
  /** `--replica`. Such a member founds no cluster, and joins one only as a learner. */
  readonly readReplica?: boolean;
  /** Timeout for the members of a running cluster to report their versions. */
  readonly requestTimeoutMs: number;
}

export interface Bootstrap {
  readonly identity: Identity;
  /** The initial members of a new cluster's log. Empty if the cluster is running, because its leader sends the log. */
  readonly founders: readonly Member[];
  /** True if the flags describe the cluster as it was founded, even if this member starts after the other founders. */
  readonly isFounder: boolean;
  /** The members to contact until the log provides the membership. */
  readonly members: readonly Member[];
  /** True if a peer reports that the cluster was founded without a quota. */
  readonly hasNoQuota?: boolean;
}

const replicaCannotFound =
  '--replica cannot found a cluster: add this member with `quoratectl member add --replica`, and start it with --initial-cluster-state=existing';

/** Rejects with etcd's error message if this member cannot start. */
export async function bootstrapCluster(options: BootstrapOptions): Promise<Bootstrap> {
  const { discovery, readReplica = false } = options;
  if (readReplica && discovery !== undefined) throw new Error(replicaCannotFound);
  const config = { ...options, ...(await plannedCluster(options)) };
  if (readReplica && config.state === 'new' && options.replacement === undefined) throw new Error(replicaCannotFound);
  const bootstrap = await (config.state === 'new' || config.replacement !== undefined
    ? createOrJoin(config)
    : joinCluster(config));
  options.callRecord?.remove();
  if (bootstrap.isFounder) return bootstrap;
  return { ...bootstrap, hasNoQuota: await hasNoQuota(bootstrap, options) };
}

/**
 * Asks the peers whether the cluster runs without a quota. A timeout does not count as "no", because a member with a
 * lower quota than its cluster would stop all writes. etcd responds with 404.
 */
async function hasNoQuota(
  { members, identity }: Bootstrap,
  { requestTimeoutMs, dialing }: BootstrapOptions,
): Promise<boolean> {
  const others = members.filter(({ id }) => id !== identity.memberId);
  // Nobody has run yet in a restored cluster that waits for this member.
  const urls = (others.some(hasRun) ? others.filter(hasRun) : others).flatMap(({ peerUrls }) => peerUrls);
  let hasResponded = urls.length === 0;
  const queryPeer = async (url: string) => {
    const { status, body } = await get(url, noQuotaPath, { timeoutMs: requestTimeoutMs, dialing });
    hasResponded ||= status === 200 || status === 404;
    if (body.trim() !== 'true') throw new Error('it has a quota');
    return true;
  };
  if (await Promise.any(urls.map(queryPeer)).catch(() => false)) return true;
  if (!hasResponded)
    throw new Error('cannot fetch cluster info from peer urls: no member reported whether the cluster has a quota');
  return false;
}

/** Creates a cluster, joins one, or replaces a lost member, once the peers confirm whether this member is new. */
async function createOrJoin(options: BootstrapOptions): Promise<Bootstrap> {
  const { advertisePeerUrls, log, dialing, ports, replacement, walIdentity } = options;
  const config = await withResolver(
    (resolve) => bootstrapMembers(options, resolve),
    () => [...advertisePeerUrls, ...ownUrls(options)],
    log,
  );
  const { own, members } = config;
  const clusterId = clusterIdFrom(config);
  const mayCreate = options.state === 'new' && options.readReplica !== true && options.isRejoining !== true;
  if (!mayCreate && members.length === 1) throw new Error('--initial-cluster names no other member to join');
  let isReplacing = false;
  const isAlone = members.length === 1 && options.listenMs === 0;
  const callers = isAlone ? () => [] : serveAsEmpty(ports, mayCreate ? clusterId : undefined, () => isReplacing);
  const start: FirstStart = {
    ...config,
    mayCreate,
    hasCustomToken: options.token !== defaultClusterToken,
    replacesLostMember: replacement !== undefined,
    allowsAbsent: options.allowsAbsent === true,
  };
  const decision = await pollPeers(start, { ...options, callers });
  const asFounder = { identity: { memberId: own.id, clusterId }, isFounder: true, members };
  if (decision.kind === 'called') rejectCalled(decision.caller, options);
  if (decision.kind === 'create') {
    rejectCalledEarlier(options);
    return { ...asFounder, founders: members };
  }
  const { cluster } = decision;
  if (decision.kind === 'join') {
    const isFounder = mayCreate && cluster.id === clusterId && decision.own.id === own.id;
    return isFounder ? { ...asFounder, founders: [], members: cluster.members } : joinAs(decision, options);
  }
  if (replacement === undefined)
    throw decision.kind === 'lost'
      ? alreadyBootstrappedError(decision.own, log, hasOtherIds(config, cluster))
      : outsideError(cluster);
  isReplacing = true;
  if (decision.kind === 'lost')
    log.warn('this member has lost its data and is replacing itself', { 'lost-member-id': idToHex(decision.own.id) });
  else log.info('this member has no data and is joining its running cluster', { 'cluster-id': idToHex(cluster.id) });
  const http = { timeoutMs: options.requestTimeoutMs, dialing };
  // Check compatibility first, so that the old member is not removed for a replacement that cannot join.
  const others = cluster.members.filter((member) => decision.kind !== 'lost' || member !== decision.own);
  const error = await checkCompatibility(others, http, log);
  if (error !== undefined && error.bound !== 'unknown') throw new Error(incompatible);
  const request = {
    own,
    cluster,
    walMemberId: walIdentity?.memberId,
    stateOf: (member: Member) => stateOf(member, http),
  };
  return bootstrapOf(
    await replacement.join({
      ...request,
      learnersMax: options.learnersMax,
      readReplica: options.readReplica,
      learnersMaxOf: (member) => learnersMaxOf(member, http),
    }),
  );
}

/** Logs advice, and returns the error. `mayRebuild` adds a hint for an operator who may want a new cluster. */
function alreadyBootstrappedError({ id }: Member, log: Logger, mayRebuild = false): Error {
  log.info('this member has run before, but its data is gone', {
    'what-to-do':
      'check --data-dir; if the data is lost and the other members have a quorum, start with --replace-lost-member',
  });
  const hint = mayRebuild ? '; to found a new cluster at its URLs, stop all members of the old one first' : '';
  return new Error(`member ${idToHex(id)} has already been bootstrapped${hint}`);
}

function rejectCalled(caller: Caller, { callRecord }: BootstrapOptions): never {
  const { id, clusterId, peerUrls } = caller;
  const [cluster, member] = [`cluster ${idToHex(clusterId)}`, `member ${idToHex(id)} (${peerUrls.join(', ')})`];
  callRecord?.write(describeCaller(caller));
  throw new Error(
    `this member has no data, but ${cluster} still expects a member at its peer URL: ${member} is calling it`,
  );
}

function rejectCalledEarlier({ callRecord, allowsAbsent }: BootstrapOptions): void {
  const caller = callRecord?.read();
  if (caller !== undefined && allowsAbsent !== true)
    throw new Error(`this member has no data, but ${caller} expected a member at its peer URL at an earlier start`);
}

function outsideError({ id, members }: RunningCluster): Error {
  return new Error(
    `this member has no data, and its peers run cluster ${idToHex(id)} without it: ${formatMembers(members)}`,
  );
}

/** Joins the cluster that this member was added to, once the peers confirm that it has not run under that ID. */
async function joinCluster(options: BootstrapOptions): Promise<Bootstrap> {
  const { log, ports, walIdentity, allowsAbsent = false } = options;
  const config = unwrap(joiningMembers(options));
  const callers = serveAsEmpty(ports, undefined, () => false);
  const poll = async (named: InitialCluster) => {
    const start = { ...named, mayCreate: false, hasCustomToken: false, replacesLostMember: false, allowsAbsent };
    const decision = await pollPeers(start, { ...options, callers, needsPeer: true });
    check(decision.kind !== 'create' && decision.kind !== 'called', 'a member that only joins founds no cluster');
    // Unlike etcd, reject a member that has run before, unless its log exists but is empty: it acknowledged nothing.
    if (decision.kind === 'lost' && walIdentity?.memberId !== decision.own.id)
      throw alreadyBootstrappedError(decision.own, log);
    return decision;
  };
  const decision = await poll(config);
  const { cluster } = decision;
  const own = await withResolver(
    (resolve) => findSelf(config, cluster, resolve),
    () => [...cluster.members, ...config.members].flatMap(({ peerUrls }) => peerUrls),
    log,
  );
  if (decision.kind !== 'outside' && decision.own.id === own.id) return joinAs({ cluster, own }, options);
  // The cluster lists this member under another name for its address, so the responses were not about it yet.
  const confirmed = await poll({ own, members: cluster.members });
  if (confirmed.kind === 'outside') throw outsideError(confirmed.cluster);
  return joinAs(confirmed, options);
}

const incompatible = 'incompatible with current running cluster';

async function joinAs({ cluster, own }: JoinResult, options: BootstrapOptions): Promise<Bootstrap> {
  const { log, learnersMax, requestTimeoutMs, dialing } = options;
  if (options.readReplica === true && !own.isLearner)
    throw new Error(
      `member ${idToHex(own.id)} was added as a voter: start it without --replica, or remove it and add it again with --replica`,
    );
  const others = cluster.members.filter(({ id }) => id !== own.id);
  const error = await checkCompatibility(others, { timeoutMs: requestTimeoutMs, dialing }, log);
  // A cluster that is still waiting for this member has no version yet.
  const mayLackVersion = options.replacement !== undefined || !cluster.members.some(hasRun);
  if (error !== undefined && (error.bound !== 'unknown' || !mayLackVersion)) throw new Error(incompatible);
  if (cluster.members.filter(({ isLearner }) => isLearner).length > learnersMax) {
    throw new Error(membershipErrors.tooManyLearners);
  }
  return bootstrapOf({ cluster, own });
}

function bootstrapOf({ cluster, own }: JoinResult): Bootstrap {
  return {
    identity: { memberId: own.id, clusterId: cluster.id },
    founders: [],
    isFounder: false,
    members: cluster.members,
  };
}

/** Calls `read` without DNS first, because the names usually match literally. On failure, retries with a resolver. */
async function withResolver<T>(
  read: (resolve: Resolve) => Parsed<T>,
  urls: () => readonly string[],
  log: Logger,
): Promise<T> {
  const unresolved = read(noResolve);
  return unresolved.ok
    ? unresolved.value
    : unwrap(read(await resolverFor(urls(), { log, canStop: (resolve) => read(resolve).ok })));
}

function unwrap<T>(read: Parsed<T>): T {
  if (!read.ok) throw new Error(read.why);
  return read.value;
}

function ownUrls(options: BootstrapOptions): readonly string[] {
  const config = joiningMembers(options);
  return config.ok ? config.value.own.peerUrls : [];
}

async function checkCompatibility(others: readonly Member[], http: RequestOptions, log: Logger) {
  const versions = await Promise.all(
    others.map(async (member) => {
      const body = parseJson((await fetchFromMember(member, '/version', http, log)) ?? '');
      const [clusterVersion, serverVersion] = ['etcdcluster', 'etcdserver']
        .map((name) => fieldOf(body, name))
        .map((version) => (typeof version === 'string' ? version : undefined));
      return { id: member.id, clusterVersion, serverVersion };
    }),
  );
  let downgrading: string | undefined;
  for (const member of others) downgrading ??= await fetchFromMember(member, '/downgrade/enabled', http, log);
  const error = checkVersions(versions, downgrading?.trim() === 'true');
  if (error !== undefined) logIncompatible(error, log);
  return error;
}

function logIncompatible(error: Incompatibility, log: Logger): void {
  if (error.bound === 'unknown') return;
  log.warn(`cluster version of remote member is not compatible; too ${error.bound}`, {
    'remote-member-id': idToHex(error.id),
    'remote-member-cluster-version': error.clusterVersion,
    'local-server-version': shortVersion(apiVersion),
  });
}

/** Tries the member's URLs in turn, and returns the body of the first 200 response. */
async function fetchFromMember(
  { id, peerUrls }: { readonly id: MemberId; readonly peerUrls: readonly string[] },
  path: string,
  http: RequestOptions,
  log: Logger,
): Promise<string | undefined> {
  for (const url of peerUrls) {
    try {
      const { status, body } = await get(url, path, http);
      if (status === 200) return body;
    } catch (cause) {
      const fields = { address: url + path, 'remote-member-id': idToHex(id), error: errorText(cause) };
      log.warn('failed to reach the peer URL', fields);
    }
  }
  return undefined;
}
