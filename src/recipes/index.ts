/**
 * Distributed coordination primitives, built on keys, leases and watches.
 *
 *     import { connect } from 'quorate/client';
 *     import { semaphore } from 'quorate/recipes';
 *
 *     await using permit = await semaphore(connect('http://127.0.0.1:2379'), 'crawlers', 5).acquire();
 *
 * Each recipe takes a client or namespace, and a name. Clients that use the same name share one instance.
 */
/// <reference lib="esnext.disposable" preserve="true" />
export { type Barrier, barrier } from './barrier.js';
export type { RateLimiterOptions, RateLimitResult } from './counters/bucket.js';
export { type Counter, counter } from './counters/counter.js';
export { type RateLimiter, rateLimiter } from './counters/rate-limiter.js';
export { type BarrierEntry, BarrierFullError, type DoubleBarrier, doubleBarrier } from './double-barrier.js';
export { type Fleet, fleet, type JoinOptions } from './fleet/fleet.js';
export type { FleetView, Machine } from './fleet/fleet-view.js';
export type { Heartbeat, HeartbeatEvents } from './fleet/heartbeat.js';
export { type GoPriorityQueue, goPriorityQueue } from './go-priority-queue.js';
export { type GoQueue, goQueue } from './go-queue.js';
export type { SchemaOption } from './json.js';
export type { Message } from './messages/messages.js';
export { type SubscribeOptions, type Topic, type TopicOptions, topic } from './messages/topic.js';
export { type LeaderCallback, type LeadingOptions, whileLeading } from './presence/leading.js';
export type { Presence, PresenceEvents, PresenceOptions } from './presence/presence.js';
export type { Roster, RosterEvents, RosterOptions } from './presence/roster.js';
export type { FailedItem } from './queue/failed-item.js';
export type { Item, PostponeOptions, ReleaseOptions } from './queue/item.js';
export type { QueueCounts } from './queue/monitor.js';
export { type AddOptions, type JsonQueueOptions, type Queue, type QueueOptions, queue } from './queue/queue.js';
export type {
  FailedAttempt,
  ItemHandler,
  QueueWorker,
  QueueWorkerEvents,
  QueueWorkOptions,
} from './queue/queue-worker.js';
export type { StartCondition } from './queue/start-gate.js';
export type { ItemState, StoredItem } from './queue/stored-item.js';
export { type ReadWriteLock, readWriteLock } from './read-write-lock.js';
export {
  type Schedule,
  type ScheduledRun,
  type ScheduleEvents,
  type ScheduleOptions,
  type ScheduleSpec,
  schedule,
} from './schedules/schedule.js';
export { type Semaphore, semaphore } from './semaphore.js';
export { type Balance, leastCalls, random, roundRobin, weighted } from './services/balance.js';
export { type GrpcModule, resolveGrpc } from './services/grpc-resolver.js';
export type { Instance } from './services/instance.js';
export type { Instances, InstancesOptions, PickOptions, UseOptions } from './services/instances.js';
export { type RegisterOptions, type Registration, type Service, service } from './services/service.js';
export { type ResultOptions, type Task, TaskFailedError } from './tasks/task.js';
export { type SubmitOptions, type Tasks, type TasksOptions, tasks, type WorkOptions } from './tasks/tasks.js';
export type { AssignedTask, TaskHandler, Worker, WorkerEvents } from './tasks/worker.js';
