/**
 * A member's entire state at one applied index, as a file in bbolt's format. It is generated piece by piece while
 * writes continue. Followers that are too far behind receive it, and `Maintenance.Snapshot` streams it to clients.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Histogram } from '../../base/metrics/histogram.js';
import type { ConfState } from '../../wire/raftpb/types.js';

export interface DatabaseDump {
  /** The position of the state when the dump began. */
  readonly index: number;
  readonly term: number;
  readonly revision: number;
  readonly confState: ConfState;
  /** Plans the file, in slices of about `bytes` of values. Returns true when done, and `sizeBytes` is then known. */
  plan(bytes: number): boolean;
  /** Leaves the revisions out, because they are sent as files. Must be called before `plan`. */
  omitRevisions(): void;
  /** The size of the file. */
  readonly sizeBytes: number;
  /**
   * Returns the next piece, about `bytes` long, or undefined at the end of the file. The piece is empty if the slice
   * was spent on skipping dropped revisions.
   */
  next(bytes: number): Bytes | undefined;
  /**
   * Registers a callback that runs if the dump is aborted because the disk needs the space that it holds. The dump must
   * not be read after that.
   */
  onAborted(listener: () => void): void;
  /** Ends the dump at any point, and releases its resources. The dump's creator must call this once. */
  close(): void;
}

/** Measures how long a database dump is open, for the metrics. */
export function timedDump(dump: DatabaseDump, nowMs: () => number, seconds: Histogram): DatabaseDump {
  const startedMs = nowMs();
  const close = dump.close.bind(dump);
  let isOpen = true;
  return Object.assign(dump, {
    close() {
      if (isOpen) seconds.observe((nowMs() - startedMs) / 1000);
      isOpen = false;
      close();
    },
  });
}
