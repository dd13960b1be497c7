/** Names that released versions exported. Programs that use them keep working. */
import { abortable } from './abortable.js';
import { AbortableIterator } from './abortable-iterator.js';
import type { Endpoints } from './connect.js';
import type { ClientErrorName } from './errors.js';
import { InvalidValueError } from './kv/codec.js';
import type { KeyRef, RangeRef } from './kv/operation.js';
import { LeaseEndedError } from './lease/lease.js';
import { LockEndedError } from './lock/lock-ended-error.js';
import { LockHandle } from './lock/lock-handle.js';
import { type Acquired, type LockOptions, type WaitCondition, type WaitOptions, WaitQueue } from './lock/wait-queue.js';
import { WaitQueueEntry } from './lock/wait-queue-entry.js';
import { retry } from './retry.js';
import { WatchCompactedError } from './watch/compacted.js';
import type { SeenKey } from './watch/until-changed.js';

/** @deprecated Use `retry`. */
export const persistently = retry;

/** @deprecated Use `abortable`. */
export const whileWanted = abortable;

/** @deprecated Use `AbortableIterator`. */
export const Leavable = AbortableIterator;
/** @deprecated Use `AbortableIterator`. */
export type Leavable<Item> = AbortableIterator<Item>;

/** @deprecated Use `WaitQueue`. */
export const Line = WaitQueue;
/** @deprecated Use `WaitQueue`. */
export type Line = WaitQueue;

/** @deprecated Use `WaitQueueEntry`. */
export const Place = WaitQueueEntry;
/** @deprecated Use `WaitQueueEntry`. */
export type Place = WaitQueueEntry;

/** @deprecated Use `LockHandle`. */
export const Holding = LockHandle;
/** @deprecated Use `LockHandle`. */
export type Holding = LockHandle;

/** @deprecated Use `LockEndedError`. */
export const HoldingEnded = LockEndedError;
/** @deprecated Use `LockEndedError`. */
export type HoldingEnded = LockEndedError;

/** @deprecated Use `LeaseEndedError`. */
export const LeaseEnded = LeaseEndedError;
/** @deprecated Use `LeaseEndedError`. */
export type LeaseEnded = LeaseEndedError;

/** @deprecated Use `WatchCompactedError`. */
export const WatchCompacted = WatchCompactedError;
/** @deprecated Use `WatchCompactedError`. */
export type WatchCompacted = WatchCompactedError;

/** @deprecated Use `InvalidValueError`. */
export const InvalidValue = InvalidValueError;
/** @deprecated Use `InvalidValueError`. */
export type InvalidValue = InvalidValueError;

/** @deprecated Use `LockOptions`. */
export type LineOptions = LockOptions;

/** @deprecated Use `WaitOptions`. */
export type Standing = WaitOptions;

/** @deprecated Use `Acquired`. */
export type Won = Omit<Acquired, 'entry'>;

/** @deprecated Use `WaitCondition`. */
export type Turn = WaitCondition;

/** @deprecated Use `SeenKey`. */
export type Seen = SeenKey;

/** @deprecated Use `KeyRef`. */
export type KeySpot<Written, Read> = KeyRef<Written, Read>;

/** @deprecated Use `RangeRef`. */
export type RangeSpot<Written, Read> = RangeRef<Written, Read>;

/** @deprecated Use `ClientErrorName`. */
export type Situation = ClientErrorName;

/** @deprecated Use `Endpoints`. */
export type ClusterPlace = Endpoints;
