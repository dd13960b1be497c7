/** Limits on the time and the memory that the watch hub takes in one call. */
import type { ScanLimits } from './history-scan.js';

export type HubLimits = ScanLimits & {
  /** The most watchers that share a round's pass over the history. */
  readonly watchersMax: number;
  /** Maximum spread of a round's start revisions, so that no watcher waits long for one that is far behind. */
  readonly spreadMax: number;
  /** A round ends with the first response after this many slices. Watchers that are still behind return to the queue. */
  readonly slicesMax: number;
  /** A round sends what it has after this many slices if any watcher waits, or after `slicesMax` if a live one does. */
  readonly collectingSlicesMax: number;
  /** Maximum event bytes per round of resuming watchers. Unread responses reduce it, but not below `bytesMax`. */
  readonly collectedBytesMax: number;
  /** Number of events that a slice encodes. A larger response takes several slices. */
  readonly encodedMax: number;
  /** A transaction with more events than this is not sent at once. Its watchers catch up instead. */
  readonly liveEventsMax: number;
  /** Number of bytes that one call sends, including a fixed cost per watcher. A single response may be larger. */
  readonly sentBytesMax: number;
  /** Time limit for sends, per slice of history and per turn of live events. */
  readonly sendMsMax: number;
  /** Number of sends between deadline checks. Every call completes at least this many, however late it is. */
  readonly sendsPerClockRead: number;
  /** Memory limit for the events of one revision. Watchers that need a larger revision are canceled as compacted. */
  readonly responseBytesMax: number;
};

/** The simulator lowers these, as it does `workSizes`. */
export const defaultHubLimits: HubLimits = {
  watchersMax: 2048,
  spreadMax: 10_000,
  slicesMax: 10,
  collectingSlicesMax: 100,
  collectedBytesMax: 32 << 20,
  revisionsMax: 1000,
  valuesMax: 2000,
  encodedMax: 1000,
  liveEventsMax: 500,
  bytesMax: 1 << 20,
  sentBytesMax: 8 << 20,
  sendMsMax: 2,
  sendsPerClockRead: 8,
  responseBytesMax: Number.POSITIVE_INFINITY,
};
