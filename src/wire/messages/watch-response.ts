/** Responses on a watch stream: header, flags, then the events. The encoded events are shared by all watchers. */
import type { Int64 } from '../proto/int64.js';
import { int64Size, type Writer } from '../proto/writer.js';
import { writeFiltered } from './glob-fields.js';
import type { ResponseHeader } from './response-header.js';

export type WatchFlags = {
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compactRevision?: number;
  readonly cancelReason?: string;
  readonly filtered?: boolean;
};

/** Writes a response without events: created, canceled or progress. */
export function writeWatchControl(to: Writer, header: ResponseHeader, watchId: Int64, flags: WatchFlags): void {
  header.write(to);
  to.int64Field(0x10, watchId);
  to.boolField(0x18, flags.created ?? false);
  to.boolField(0x20, flags.canceled ?? false);
  to.int64Field(0x28, flags.compactRevision ?? 0);
  to.stringField(0x32, flags.cancelReason ?? '');
  if (flags.filtered === true) writeFiltered(to);
}

/**
 * Begins a response with events. The encoded events follow it, each with its tag and length. `fragment` means that more
 * events of the same revision follow in the next response.
 */
export function writeWatchHead(to: Writer, header: ResponseHeader, watchId: Int64, fragment: boolean): void {
  header.write(to);
  to.int64Field(0x10, watchId);
  to.boolField(0x38, fragment);
}

/** Number of bytes that `writeWatchHead` writes. */
export function watchHeadSize(header: ResponseHeader, watchId: Int64, fragment: boolean): number {
  const id = watchId === 0 ? 0 : 1 + int64Size(watchId);
  return header.sizeBytes() + id + (fragment ? 2 : 0);
}
