/**
 * The etcd client.
 *
 *     import { connect } from 'quorate/client';
 *
 *     await using etcd = connect('http://127.0.0.1:2379');
 *     await etcd.put('config/colour', 'blue');
 *     (await etcd.get('config/colour'))?.text();
 */
/// <reference lib="esnext.disposable" preserve="true" />

export { abortable } from './abortable.js';
export { AbortableIterator } from './abortable-iterator.js';
export type { Access, Auth, Permission } from './admin/auth.js';
export type { Cluster, Member } from './admin/cluster.js';
export type { History, WriteInfo } from './admin/history.js';
export type { Alarm, AlarmKind, Maintenance, MemberStatus } from './admin/maintenance.js';
export type { Caller, CallOptions } from './caller.js';
export type { AuthCredentials } from './channel/credentials.js';
export type { CallHeaders } from './channel/headers.js';
export type { ClientEvents, ConnectionState } from './channel/monitor.js';
export { Collection, type UpdateOptions } from './collection.js';
export { type ConnectOptions, connect, type Endpoints } from './connect.js';
export { type ClientErrorName, type ErrorName, EtcdError, isClientClosed, QuotaExceededError } from './errors.js';
export { Etcd, type EtcdOptions } from './etcd.js';
export { HistoryResetError } from './history-reset-error.js';
export type { FindOptions } from './indexes/entries.js';
export type { CollectionOptions, IndexedCollection } from './indexes/indexed-collection.js';
export type { Index, IndexValue } from './indexes/layout.js';
export { UniqueIndexError } from './indexes/unique-index-error.js';
export type { CallRequest, CallResponse, CallTrace, Interceptor } from './interceptors.js';
export { type Codec, InvalidValueError, jsonCodec, type StandardSchema } from './kv/codec.js';
export type { Comparison } from './kv/comparison.js';
export type { NamedPairs } from './kv/get-many.js';
export type { Key, KeyPattern, KeyRange, Keys } from './kv/keys.js';
export type { KeyRef, Operation, RangeRef } from './kv/operation.js';
export { Pair } from './kv/pair.js';
export type {
  AttachOptions,
  DeleteOptions,
  DeleteResult,
  FilterOptions,
  Listing,
  ListOptions,
  PutOptions,
  PutResult,
  ReadOptions,
  TtlOptions,
} from './kv/requests.js';
export type { Isolation, Stm, StmOptions } from './kv/stm.js';
export type { Txn, TxnResult } from './kv/txn.js';
export { Lease, LeaseEndedError } from './lease/lease.js';
export type { LeaseStatus, Leases } from './lease/leases.js';
export { type Election, Leadership } from './lock/election.js';
export { Lock } from './lock/lock.js';
export { LockEndedError } from './lock/lock-ended-error.js';
export { LockHandle } from './lock/lock-handle.js';
export {
  type Acquired,
  defaultTtlSeconds,
  type LockOptions,
  type WaitCondition,
  type WaitOptions,
  WaitQueue,
} from './lock/wait-queue.js';
export { WaitQueueEntry } from './lock/wait-queue-entry.js';
export type { ClientLogger } from './log.js';
export { Mirror, type MirrorEvents, type MirrorOptions } from './mirror.js';
export { Namespace } from './namespace.js';
export { retry } from './retry.js';
export { type Limits, signalOf } from './time-limit.js';
export type { Change, Deletion, Put } from './watch/change.js';
export { WatchCompactedError } from './watch/compacted.js';
export type { Current, Reset, Step } from './watch/follow.js';
export { type SeenKey, untilChanged, untilDeleted } from './watch/until-changed.js';
export type { Watch, WatchOptions } from './watch/watch.js';
