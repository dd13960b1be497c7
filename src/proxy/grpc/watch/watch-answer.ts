/** A watch response to a client. Clients can choose their watch IDs, so the ID may be any 64-bit number. */
import type { Table } from '../../../base/message-table.js';
import { WatchResponse } from '../../../gen/api.js';
import type { Int64 } from '../../../wire/proto/int64.js';

export interface WatchAnswer extends Omit<WatchResponse, 'watchId'> {
  readonly watchId: Int64;
}

export const WatchAnswer: Table<WatchAnswer> = WatchResponse;
