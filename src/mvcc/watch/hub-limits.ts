/** Limits on the time and the memory that the watch hub takes in one call. */
import type { ScanLimits } from './history-scan.js';

export type HubLimits = ScanLimits & {
  /** The most watchers that share a round's pass over the history. */
  readonly watchersMax: number;
  /** Maximum spread of a round's start revisions, so that no watcher waits long for one that is far behind. */
  readonly spreadMax: number;
  /** A round ends with the first response after this many slices. Watchers that are still behind return to the queue. */
  readonly slicesMax: number;
  /** After this many slices, a round sends what it has if other watchers wait. */
  readonly collectingSlicesMax: number;
  /** The event bytes that a round of resuming watchers may collect. Unread responses lower this, down to `bytesMax`. */
  readonly collectedBytesMax: number;
  /** The memory for collected events and unread responses. It is at most a quarter of `responseBytes`. */
  readonly unreadBytesMax: number;
  /** Number of events that a slice encodes. A larger response takes several slices. */
  readonly encodedMax: number;
  /** A transaction with more events than this is not sent at once. Its watchers catch up instead. */
  readonly liveEventsMax: number;
  /** Number of bytes that one call sends, including a fixed cost per watcher. A single response may be larger. */
  readonly sentBytesMax: number;
  /** The time for sending in a slice of history, and for sending to synced watchers in one turn. */
  readonly sendMsMax: number;
  /** Sends between clock reads. Each call thus makes progress, and a few watchers never hit the time limit. */
  readonly sendsPerClockRead: number;
  /** Watchers that need a revision with more events than fit in this are canceled, as if it were compacted. */
  readonly responseBytes: number;
};

/** The simulator lowers these, as it does `workSizes`. */
export const defaultHubLimits: HubLimits = {
  watchersMax: 2048,
  spreadMax: 10_000,
  slicesMax: 10,
  collectingSlicesMax: 100,
  collectedBytesMax: 32 << 20,
  unreadBytesMax: 128 << 20,
  revisionsMax: 1000,
  valuesMax: 2000,
  encodedMax: 1000,
  liveEventsMax: 500,
  bytesMax: 1 << 20,
  sentBytesMax: 8 << 20,
  sendMsMax: 2,
  sendsPerClockRead: 8,
  responseBytes: Number.POSITIVE_INFINITY,
};
