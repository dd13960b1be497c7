/** Creates all gRPC services of a member, as a map from paths to methods. */

import { methodDemands } from '../auth/demands.js';
import { allowAllGuard } from '../auth/guard.js';
import { LocalLogins } from '../auth/local-logins.js';
import type { Passwords } from '../auth/passwords.js';
import { check } from '../base/check.js';
import type { LeaseId } from '../base/ids.js';
import { noMember } from '../base/ids.js';
import type { TaskQueue } from '../base/tasks/task-queue.js';
import { Lessor } from '../lease/lessor.js';
import { Renewers } from '../lease/renewers.js';
import { HistoryLookup } from '../member/history/history-lookup.js';
import { WriteTimeRecorder } from '../member/history/write-time-recorder.js';
import { PeerLessor } from '../member/leases/peer-lessor.js';
import type { ReadWaiter } from '../member/ports/member-api.js';
import { Admission, AdmissionDecisions } from '../member/proposals/admission.js';
import { Quotas } from '../quotas/quotas.js';
import type { Rule, RulesSource } from '../quotas/rules.js';
import { EtcdChecks } from '../repair/hashes/etcd-checks.js';
import { HashCheck } from '../repair/hashes/hash-check.js';
import type { KvHasher } from '../repair/hashes/kv-hasher.js';
import { authMethods } from '../rpc/auth.js';
import { AuditLog, type AuditSink } from '../rpc/clients/audit-log.js';
import { Connections } from '../rpc/clients/connections.js';
import { FairShares, lanes } from '../rpc/clients/fair-shares.js';
import { Meter } from '../rpc/clients/meter.js';
import { Mover } from '../rpc/clients/mover.js';
import { QuotaGate } from '../rpc/clients/quota-gate.js';
import { UserLimits } from '../rpc/clients/user-limits.js';
import { WaitQueue } from '../rpc/clients/wait-queue.js';
import { clusterMethods } from '../rpc/cluster.js';
import { clusterMaintenanceMethods } from '../rpc/cluster-maintenance.js';
import { electionMethods } from '../rpc/election.js';
import { Health } from '../rpc/health.js';
import { historyMethods } from '../rpc/history.js';
import { indexMethods } from '../rpc/indexes.js';
import { kvMethods } from '../rpc/kv.js';
import { LeaderMonitor } from '../rpc/leader-monitor.js';
import { leaseMethods } from '../rpc/lease.js';
import { lockMethods } from '../rpc/lock.js';
import { loginMethods } from '../rpc/login.js';
import { maintenanceMethods, type StoreMaintenance } from '../rpc/maintenance.js';
import { Responder } from '../rpc/responder.js';
import { ServedMethod } from '../rpc/served-method.js';
import { snapshotMethods } from '../rpc/snapshot.js';
import { WatchMethod, watchMethods } from '../rpc/watch.js';
import { internalLeases } from '../v2/internal-leases.js';
import { isOnlyOnOthers } from '../v2/marker-leases.js';
import { V2RootAccess } from '../v2/root-access.js';
import type { Call, Method, Services } from '../wire/grpc/service.js';
import { RequestFilter, singleRequestMethods, txnElementsMax } from '../wire/messages/request-filter.js';
import { TransitBudget } from '../wire/transit/budget.js';
import type { AssembledMember } from './assembly.js';

export interface ServiceOptions {
  readonly maxTxnOps: number;
  readonly markerField?: number | undefined;
  readonly progressNotifyMs: number;
  random(below: number): number;
  readonly passwords: Passwords;
  readonly audit?: AuditSink | undefined;
  readonly quotas?: QuotaOptions | undefined;
}

export interface QuotaOptions {
  readonly source: RulesSource;
  /** Simulations lower these, so that a few keys fill the table of child prefixes and take several slices to count. */
  readonly sizes?: { readonly childrenMax: number; readonly stepsPerSlice: number };
}

const noQuotasFile: QuotaOptions = { source: { rules: [], fault: undefined } };

export type MemberServices = Readonly<ReturnType<typeof memberServices>>;

/** `taskQueue` runs the long tasks of the services in slices. */
export function memberServices(
  assembled: AssembledMember,
  taskQueue: TaskQueue,
  maintenance: StoreMaintenance,
  options: ServiceOptions,
) {
  const { guard, auth, tokens, member, store, kv, hub, members, resources, alarms, leases, deadlines, ids, counters } =
    assembled;
  const { maxRequestBytes } = assembled.options;
  const { log, reconfiguration, transfer, downgrades } = assembled;
  const { maxTxnOps, progressNotifyMs, random, passwords } = options;
  const lifetimeMs = assembled.options.tokenLifetimeMs;
  const localLogins = new LocalLogins({ store: auth, lifetimeMs, nowMs: () => member.nowMs(), random });
  const afterInstall = (callback: () => void) => assembled.restorer.afterInstall(callback);
  const lacksStore = () => isOnlyOnOthers(assembled, member.memberId);
  const v2Root = new V2RootAccess({ v2: assembled.v2, guard, passwords, afterInstall, lacksStore });
  assembled.restorer.addListener(v2Root);
  const responder = new Responder(member, guard, internalLeases(assembled), { localLogins, v2Root });
  const decisions = new AdmissionDecisions(counters.server, log);
  const transit = new TransitBudget(() => assembled.budget.limitBytes, decisions);
  kv.limits.transit = transit;
  const allQuotas = quotasOf(assembled, taskQueue, options.quotas ?? noQuotasFile);
  const quotas = options.quotas && allQuotas;
  const userLimits = quotas && new UserLimits({ quotas, guard, leases, decisions });
  const rejectIfUnwanted = (call: Call): boolean => mover.rejectIfUnwanted(call);
  const watch = new WatchMethod(
    { answers: responder, hub, taskQueue, transit, counters: counters.server, random, userLimits, rejectIfUnwanted },
    { maxRequestBytes, progressNotifyMs, watcherBytesMax: () => resources.watcherBytesMax },
  );
  const admission = new Admission({ store, kv, alarms, resources }, decisions);
  const nextLeaseId = () => ids.nextLeaseId();
  const { lessor, peerLessor } = lessorsOf(assembled, taskQueue);
  const lockDeps = { responder, store, hub, admission, taskQueue, nextLeaseId, userLimits };
  const health = new Health(log, assembled.options.stopServingOnDefrag);
  const renewers = new Renewers(leases, () => member.nowMs());
  const nowMs = () => member.nowMs();
  const connections = new Connections({
    watch,
    v2Watchers: () => assembled.v2.watchers.list(),
    leasesByAddress: () => renewers.leasesByAddress(),
    nowMs,
  });
  const mover: Mover = new Mover({
    connections,
    watch,
    awaitsLeader: () =>
      members.list().some(({ id, isLearner }) => !isLearner && id !== member.memberId) &&
      (member.isLeader || member.leader === noMember),
    nowMs,
    servedWatch: (): Method => methods.get('/etcdserverpb.Watch/Watch') ?? watch,
    drainedChanged(isDrained) {
      log.info(isDrained ? 'member is drained' : 'member is no longer drained');
      health.drainedChanged(isDrained);
      assembled.repair.isDrained = isDrained;
    },
  });
  const meter = new Meter(guard, member.nowMs(), options.audit && new AuditLog(options.audit), connections);
  const queue = new WaitQueue({
    bytesMax: assembled.budget.waitingBytes,
    requestTimeoutMs: member.requestTimeoutMs,
    decisions,
  });
  const shares = new FairShares({
    queue,
    busyMs: assembled.thread.busyMs,
    decisions,
    writeBytesMax: assembled.budget.writeBytes,
  });
  const mayHaveEtcd = () =>
    members.list().some(({ id }) => id !== member.memberId && !assembled.peers.supports(id, 'pressure'));
  const timeRecorder = new WriteTimeRecorder(assembled);
  const historyLookup = new HistoryLookup({ ...assembled, timeRecorder, taskQueue });
  const services = new Map([
    ...authMethods({
      responder,
      store: auth,
      passwords,
      admission,
      grantedBytesMax: assembled.budget.permissionBytesMax,
      mayHaveEtcd,
    }),
    ...loginMethods({ responder, store: auth, tokens, localLogins, v2Root, passwords, log, mayHaveEtcd }),
    ...kvMethods({
      responder,
      store,
      kv,
      leases,
      taskQueue,
      alarms,
      maxTxnOps,
      maxRequestBytes,
      mayHaveEtcd,
      admission,
      shares,
      transit,
      counters: counters.server,
    }),
    ...watchMethods(watch),
    ...clusterMethods({ responder, members, changes: reconfiguration }),
    ...maintenanceMethods(responder, maintenance, health),
    ...snapshotMethods({
      responder,
      taskQueue,
      log,
      nowMs: () => member.nowMs(),
      betweenEntries: assembled.betweenEntries,
      beginDump: () => assembled.beginDump(),
      storageVersion: () => maintenance.storageVersion ?? '',
    }),
    ...clusterMaintenanceMethods({ responder, log, transfer, downgrades, clusterVersion: () => members.version }),
    ...leaseMethods({
      responder,
      store: leases,
      deadlines,
      lessor,
      admission,
      taskQueue,
      restorer: assembled.restorer,
      renewers,
      nextLeaseId,
      userLimits,
    }),
    ...historyMethods({ responder, lookup: historyLookup, wallMs: assembled.wallMs }),
    ...indexMethods(responder, store),
    ...lockMethods(lockDeps),
    ...electionMethods(lockDeps),
    ...health.methods(),
  ]);
  const { mode, restorer, boundary, peers, repair, revisionAt, wallMs } = assembled;
  const hashDeps = { member, members, peers, store, log, hashing: maintenance };
  const hashCheck = new HashCheck(
    { ...hashDeps, alarms, mode, repair, revisionAt, wallMs },
    assembled.options.hashCheckMs,
  );
  const leaderMonitor = new LeaderMonitor(member);
  const quotaGate = new QuotaGate({ quotas: allQuotas, responder, decisions, maxTxnOps, maxRequestBytes, queue });
  const common = {
    quotaGate,
    mode,
    restorer,
    boundary,
    leaderMonitor,
    decisions,
    queue,
    member,
    meter,
    shares,
  };
  const served = [...services].map(([path, method]) => {
    const requirement = methodDemands[path];
    check(requirement !== undefined, `${path} has a row in auth/demands.ts`);
    const own = { guard: requirement === 'nothing' ? allowAllGuard : guard, filter: filterOf(path, options) };
    return [path, new ServedMethod(method, { ...common, ...own }, lanes[path])] as const;
  });
  const methods: Services = new Map(served);
  const hashing: KvHasher = maintenance;
  return {
    passwords,
    methods,
    watch,
    health,
    lessor,
    hashing,
    peerLessor,
    leaders: leaderMonitor,
    etcdChecks: new EtcdChecks(hashDeps, assembled.options.corruptCheckMs),
    hashCheck,
    timeRecorder,
    historyLookup,
    localLogins,
    v2Root,
    meter,
    connections,
    mover,
    renewers,
    queue,
    shares,
    admission,
    transit,
    quotaGate,
    setTemporaryRules: (rules: readonly Rule[]) => allQuotas.setTemporaryRules(rules),
    /** These two are undefined without `--quotas-file`. */
    quotas,
    userLimits,
  };
}

/** A range needs no filter, because it is never logged, and is decoded in place. */
function filterOf(path: string, { maxTxnOps, markerField }: ServiceOptions): RequestFilter | undefined {
  const method = singleRequestMethods.get(path);
  if (method === undefined || path.startsWith('/etcdserverpb.KV/Range')) return undefined;
  // `--max-txn-ops` limits each of a transaction's three lists, and what it permits without nesting stays permitted.
  return new RequestFilter(method, { elementsMax: Math.max(txnElementsMax, 3 * maxTxnOps), markerField });
}

function quotasOf(
  { store, log, member, restorer, budget, guard, liveSettings, options: { usersByCertificate } }: AssembledMember,
  taskQueue: TaskQueue,
  options: QuotaOptions,
): Quotas {
  const sizes = options.sizes ?? { childrenMax: budget.quotaChildrenMax, stepsPerSlice: 100 };
  const quotas = new Quotas(options.source, {
    ...sizes,
    store,
    log,
    taskQueue,
    settings: liveSettings,
    hasUsers: () => usersByCertificate || !guard.allowsAll,
    nowMs: () => member.nowMs(),
  });
  restorer.addListener({ restoreStarted: () => quotas.clearCounts(), restoreEnded: () => quotas.recount() });
  return quotas;
}

function lessorsOf({ member, leases, deadlines, leaseTasks, peers, options }: AssembledMember, taskQueue: TaskQueue) {
  const { requestTimeoutMs } = member;
  const isPrimary = () => deadlines.isLeader;
  const peerLessor = new PeerLessor({ member, peers, taskQueue, requestTimeoutMs, isPrimary });
  const lessor = new Lessor({
    taskQueue,
    store: leases,
    deadlines,
    catchUp: member,
    revocations: leaseTasks.revocations,
    leader: peerLessor,
    leadership: leaseTasks.leadership,
    alwaysCatchUp: !options.fastLeaseKeepAlive,
    ...(leaseTasks.checkpoints && {
      clearCheckpoint: (id: LeaseId, waiter: Omit<ReadWaiter, 'context'>) => leaseTasks.clearCheckpoint(id, waiter),
      hasPendingCheckpoint: (ttlSeconds) => leaseTasks.hasPendingCheckpoint && leaseTasks.isCheckpointed(ttlSeconds),
    }),
  });
  peerLessor.setLocalLessor(lessor);
  return { lessor, peerLessor };
}
