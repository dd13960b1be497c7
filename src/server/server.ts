/**
 * A complete server without sockets, disk or clock: one member of a cluster, its services and its background tasks.
 *
 * It is driven by events. Production (`host/`) and the simulator (`sim/`) run the same code.
 *
 *     requests, peer messages, `persisted`  ->  endTurn()  ->  responses sent  ->  work(), while there is any
 *
 * All events between two calls of `endTurn` form one batch, which needs one write to the log and one read index. `work`
 * runs queued work in slices, until it must yield to network I/O.
 */

import { deferredPasswords, type Passwords } from '../auth/passwords.js';
import type { Logger } from '../base/logger.js';
import type { Task } from '../base/tasks/task-queue.js';
import { nonGrpcHandler } from '../http/http2.js';
import { Gateway } from '../http/json/gateway.js';
import { createMethodCounters } from '../http/metrics/grpc-metrics.js';
import { Recorder } from '../http/ui-api/recorder.js';
import { SlowRequests } from '../http/ui-api/slow-requests.js';
import { LiveSettings, type StartSettings } from '../member/config/live-settings.js';
import type { MemberOptions } from '../member/config/options.js';
import type { Store } from '../mvcc/store.js';
import type { AuditSink } from '../rpc/clients/audit-log.js';
import { learnerServices } from '../rpc/learner.js';
import { logRequestStats } from '../rpc/request-stats.js';
import { RequestTraces, traceThresholdMs } from '../rpc/request-traces.js';
import { logSlowRange } from '../rpc/slow-ranges.js';
import { createGrpcServer, type GrpcServer, type GrpcServerOptions } from '../wire/grpc/server.js';
import type { Method, Services } from '../wire/grpc/service.js';
import type { SlowCall } from '../wire/grpc/slow-calls.js';
import type { Message } from '../wire/raftpb/types.js';
import { type AssembledMember, type AssemblyDeps, assemble } from './assembly.js';
import { compactions } from './compaction.js';
import { type EndpointOptions, type Endpoints, endpointsOf, type ProcessView } from './endpoints.js';
import { MemberProbe } from './member-probe.js';
import { periodicTasks } from './periodic-tasks.js';
import { Scheduler } from './scheduler.js';
import { type MemberServices, memberServices, type QuotaOptions } from './services.js';
import { storeMaintenance } from './store-maintenance.js';
import { workQueues } from './work-queues.js';

/** etcd accepts messages that are this much larger than `max-request-bytes`. */
const overheadBytes = 512 * 1024;

export interface ServerOptions {
  readonly member: MemberOptions;
  readonly maxTxnOps: number;
  /** For the simulator: an unknown field of requests that is kept in the log. */
  readonly markerField?: number;
  readonly progressNotifyMs: number;
  /** Slower unary calls are logged. */
  readonly warningUnaryMs: number;
  readonly grpc: GrpcServerOptions;
  readonly endpoints: EndpointOptions;
  /** True with `--listen-client-http-urls`. The gRPC ports then serve no other HTTP requests. */
  readonly hasHttpPorts: boolean;
  /** HTTP handlers that buffer the request body reject larger bodies. */
  readonly bodyBytesMax: number;
  readonly audit?: AuditSink | undefined;
  readonly quotas?: QuotaOptions | undefined;
}

/** The environment of a server. */
export interface ServerDeps extends AssemblyDeps {
  readonly processView: ProcessView;
  /** Rewrites the value files without dropped data. `error` is a one-line description of a failure. */
  defragment(done: (error: string | undefined) => void): void;
  readonly passwords: Passwords;
}

export const liveSettingsOf = (
  { member, warningUnaryMs }: { readonly member: StartSettings; readonly warningUnaryMs: number },
  log: Logger,
): LiveSettings => new LiveSettings({ ...member, warningUnaryMs }, log);

export class Server {
  readonly assembled: AssembledMember;
  readonly services: MemberServices;
  readonly grpc: GrpcServer;
  readonly gateway: Gateway;
  /** The HTTP endpoints of each kind of port. */
  readonly http: Endpoints;
  readonly scheduler: Scheduler;
  readonly recorder: Recorder;
  readonly #compaction: Task;
  readonly #slowRequests: SlowRequests;

  constructor(options: ServerOptions, deps: ServerDeps) {
    const { world, liveSettings = liveSettingsOf(options, deps.log) } = deps;
    const assembled = assemble(options.member, { ...deps, liveSettings });
    this.assembled = assembled;
    this.scheduler = new Scheduler(assembled);
    const taskQueue = this.scheduler.longTasks;
    const passwords = deferredPasswords(deps.passwords, (callback) => assembled.restorer.afterInstall(callback));
    const maintenance = storeMaintenance(assembled, taskQueue, (done) => deps.defragment(done));
    this.services = memberServices(assembled, taskQueue, maintenance, {
      maxTxnOps: options.maxTxnOps,
      markerField: options.markerField,
      progressNotifyMs: options.progressNotifyMs,
      random: (below) => world.random(below),
      passwords,
      audit: options.audit,
      quotas: options.quotas,
    });
    this.#slowRequests = new SlowRequests(() => world.wallMs());
    const methods = this.#servedMethods();
    const callOptions = this.#callOptions(options, deps, methods);
    liveSettings.follow(() => {
      const { warningUnaryMs, warningApplyMs, temporaryRules } = liveSettings;
      const thresholdMs = Math.min(warningUnaryMs, warningApplyMs, traceThresholdMs);
      callOptions.slow.longerThanMs = deps.log.debugEnabled ? -1 : thresholdMs;
      this.services.setTemporaryRules(temporaryRules);
    });
    this.gateway = new Gateway(methods, {
      ...callOptions,
      guard: assembled.guard,
      taskQueue,
    });
    const gateway = options.endpoints.gateway ? this.gateway.serve : undefined;
    const recorder = new Recorder(assembled, () => world.wallMs());
    this.recorder = recorder;
    const probe = new MemberProbe(assembled);
    this.services.health.checkQuorum = (done) => probe.read('linearizable', done);
    this.http = endpointsOf(assembled, deps.processView, options.endpoints, {
      services: this.services,
      recorder,
      probe,
      slowRequests: this.#slowRequests,
      gateway,
      taskQueue,
    });
    const { hasHttpPorts, bodyBytesMax } = options;
    const plain = hasHttpPorts ? {} : { plain: nonGrpcHandler(this.http.client, { bodyBytesMax }) };
    this.grpc = createGrpcServer(methods, { ...plain, ...callOptions, connections: this.services.connections.open });
    this.#compaction = taskQueue.start(compactions(assembled.store, assembled.counters.mvcc, world));
    for (const queue of workQueues(assembled, this.services, taskQueue)) this.scheduler.shares.add(queue);
    // Confirm at once, so that the first writes of clients have a lower bound.
    assembled.background.publication.whenDone(() => assembled.confirmingRead.refresh());
    const tickers = { gateway: this.gateway, recorder, probe, v2Writes: this.http.v2Writes };
    for (const task of periodicTasks(assembled, this.services, tickers)) this.scheduler.add(task);
  }

  /** Starts the member, which applies the committed entries that remain in its log. */
  start(): void {
    this.assembled.boundary.run(() => this.assembled.loop.start());
  }

  received(message: Message): void {
    this.assembled.boundary.run(() => this.assembled.inbox.received(message));
  }

  /** Calls `listener` when work becomes due sooner than `work` last reported. */
  onWork(listener: () => void): void {
    this.scheduler.longTasks.onWake(listener);
    this.assembled.hub.onBehind = listener;
  }

  /** Reports that the next `batches` batches passed to `World.persist` are durable. */
  persisted(batches: number): void {
    const { boundary, loop } = this.assembled;
    for (let i = 0; i < batches; i++) boundary.run(() => loop.persisted());
  }

  /** Called once per heartbeat interval. */
  tick(): void {
    this.scheduler.tick();
  }

  /** Handles the events of this turn as one batch. Returns true if there is work for `work`. */
  endTurn(): boolean {
    return this.assembled.boundary.run(() => this.#endTurn()) ?? false;
  }

  #endTurn(): boolean {
    const { member, hub, restorer, store, resources } = this.assembled;
    member.endTurn();
    this.services.timeRecorder.endTurn();
    resources.endTurn();
    this.services.shares.endTurn();
    hub.endTurn();
    if (store.compactor.isBehind) this.#compaction.wake();
    else if (!store.compactor.idle) this.#compaction.wakeIfIdle();
    return this.scheduler.endTurn() || restorer.wantsStep;
  }

  /** The milliseconds until `endTurn` must be called even without an event, or `Infinity`. */
  get dueInMs(): number {
    const { member, mode } = this.assembled;
    const dueMs = mode.current === 'halted' ? Number.POSITIVE_INFINITY : member.turnDueMs;
    return dueMs === Number.POSITIVE_INFINITY ? dueMs : Math.max(0, dueMs - member.nowMs());
  }

  /**
   * Runs slices of queued work. `endSlice` is called after each, and may end a turn to write the slice's output. Returns
   * the milliseconds until there is more to do: 0 means in the next turn, and `Infinity` means that nothing is left.
   */
  work(endSlice?: () => void): number {
    const { mode, restorer } = this.assembled;
    const sleepMs = this.scheduler.work(endSlice);
    return restorer.wantsStep && mode.current !== 'halted' ? 0 : Math.min(sleepMs, this.dueInMs);
  }

  /** The store, or undefined during a snapshot install and after a halt. */
  get usableStore(): Store | undefined {
    const { mode, store } = this.assembled;
    return mode.current === 'running' ? store : undefined;
  }

  /** Compares this member's hash with its peers' before it serves. `done` gets a reason if it must not serve. */
  initialCorruptCheck(done: (reason: string | undefined) => void): void {
    this.#runUnlessHalted(done, () => this.services.etcdChecks.checkAtStart(done));
  }

  /** The first step of a shutdown: stops HTTP streams and lease expiry. Calls `onNoLeader` once no leader is known. */
  drain(onNoLeader: () => void): void {
    this.gateway.drain();
    this.assembled.leaseTasks.stop();
    this.assembled.v2.watchers.stop();
    this.assembled.loop.leader.onLost(onNoLeader);
  }

  /** Transfers leadership if this member is the leader and another member can take over. */
  transferLeadership(done: () => void): void {
    this.#runUnlessHalted(done, () => this.assembled.transfer.beforeStop(done));
  }

  /** Calls `start`, whose work ends with `done`. If the member halts, calls `done` itself, so that nobody hangs. */
  #runUnlessHalted(done: (reason?: undefined) => void, start: () => void): void {
    const { mode, boundary } = this.assembled;
    if (mode.current === 'halted') return done();
    boundary.listeners.add(done);
    start();
  }

  /** Rejects all pending and future requests. */
  stop(): void {
    this.scheduler.stop();
    this.services.queue.stop();
    this.assembled.boundary.run(() => this.assembled.member.stop());
    this.assembled.store.values.space?.stopWaiting();
  }

  /** Call this after `stop`. It commits the applied state, so that the next start need not apply entries again. */
  finish(done: () => void): void {
    // A stop does not wait for the peers' clocks, so the times of its last second may be left to the other members.
    if (this.assembled.clockCheck.isOnlyVoter) this.services.timeRecorder.settle(() => {});
    this.#runUnlessHalted(done, () => this.assembled.committer.finish(done));
  }

  /** How calls are counted, limited and logged, over gRPC and through the JSON gateway. */
  #callOptions({ member, grpc }: ServerOptions, { processView, log }: ServerDeps, methods: Services) {
    const { assembled } = this;
    const { counters, liveSettings } = assembled;
    const nowMs = () => assembled.member.nowMs();
    const stats = {
      log,
      timeAgo: (agoMs: number) => processView.timeAgo(agoMs),
      applying: () => assembled.member.applying,
    };
    const traces = new RequestTraces({
      ...stats,
      nowMs,
      applyingMs: () => assembled.member.applyingMs,
      onTrace: (trace) => this.#slowRequests.add(trace),
    });
    return {
      ...grpc,
      counters: createMethodCounters(counters, methods),
      traffic: counters.client,
      transit: this.services.transit,
      messageBytesMax: member.maxRequestBytes + overheadBytes,
      slow: {
        /** The constructor keeps this in step with the settings. */
        longerThanMs: traceThresholdMs,
        clock: nowMs,
        onSlow(slow: SlowCall) {
          logSlowRange({ log, counters: counters.server, warningMs: liveSettings.warningApplyMs }, slow);
          logRequestStats({ ...stats, warningMs: liveSettings.warningUnaryMs }, slow);
          traces.log(slow);
        },
      },
    };
  }

  /** The methods that clients can call. The map changes when a learner becomes a voter. */
  #servedMethods(): ReadonlyMap<string, Method> {
    const { methods } = this.services;
    const learnerMethods = this.assembled.options.readReplica ? methods : learnerServices(methods);
    const served = new Map<string, Method>();
    this.assembled.events.onRoleChange((isLearner) => {
      for (const [path, method] of isLearner ? learnerMethods : methods) served.set(path, method);
    });
    return served;
  }
}
