/**
 * The client for etcd.
 *
 *     import { connect } from 'quorate/client';
 *
 *     await using etcd = connect('http://127.0.0.1:2379');
 *     await etcd.put('config/colour', 'blue');
 *     (await etcd.get('config/colour'))?.text();
 */
/// <reference lib="esnext.disposable" preserve="true" />
export type { Access, Auth, Permission } from './admin/auth.js';
export type { Cluster, Member } from './admin/cluster.js';
export type { Alarm, AlarmKind, Maintenance, MemberStatus } from './admin/maintenance.js';
export type { Caller, CallOptions } from './caller.js';
export { Collection } from './collection.js';
export { type ClusterPlace, type ConnectOptions, connect } from './connect.js';
export { type ErrorName, EtcdError, isClientClosed, type Situation } from './errors.js';
export { Etcd, type EtcdOptions } from './etcd.js';
export { InvalidValue, type StandardSchema } from './kv/codec.js';
export type { Comparison } from './kv/comparison.js';
export type { Key, KeyRange, Keys } from './kv/keys.js';
export type { KeySpot, Operation, RangeSpot } from './kv/operation.js';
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
} from './kv/requests.js';
export type { Isolation, Stm, StmOptions } from './kv/stm.js';
export type { Txn, TxnResult } from './kv/txn.js';
export { Lease, LeaseEnded } from './lease/lease.js';
export type { LeaseStatus, Leases } from './lease/leases.js';
export { Leavable } from './leavable.js';
export { type Election, Leadership } from './lock/election.js';
export { Holding } from './lock/holding.js';
export { HoldingEnded } from './lock/holding-ended.js';
export { defaultTtlSeconds, Line, type LineOptions, type Standing, type Turn, type Won } from './lock/line.js';
export { Lock } from './lock/lock.js';
export { Place } from './lock/place.js';
export { Mirror, type MirrorEvents } from './mirror.js';
export { Namespace } from './namespace.js';
export { persistently } from './persistently.js';
export { type Limits, signalOf } from './time-limit.js';
export type { Change, Deletion, Put } from './watch/change.js';
export { WatchCompacted } from './watch/compacted.js';
export type { Current, Reset, Step } from './watch/follow.js';
export { type Seen, untilChanged, untilDeleted } from './watch/until-changed.js';
export type { Watch, WatchOptions } from './watch/watch.js';
export { whileWanted } from './while-wanted.js';
