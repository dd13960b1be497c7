/** Waits for the next change of some keys. */
import { type WatchResponse, watchService } from '../gen/api.js';
import { grpcCode } from '../wire/grpc/service.js';
import type { Caller } from './caller.js';
import { EtcdError } from './errors.js';
import type { Span } from './kv/keys.js';

/**
 * Resolves when a key has changed after the given revision, or when the member stalls and so could not report a change.
 * Rejects with `EtcdError` if the watch ends before that.
 */
export function nextChange(caller: Caller, span: Span, afterRevision: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const message = ({ canceled, cancelReason, events }: WatchResponse) => {
      if (canceled) reject(new EtcdError(grpcCode.canceled, cancelReason || 'the watch was canceled'));
      else if (events.length > 0) resolve();
      else return;
      stream.cancel();
    };
    const ended = (error?: EtcdError) => reject(error ?? new EtcdError(grpcCode.unavailable, 'the watch has ended'));
    const silent = () => {
      resolve();
      stream.cancel();
    };
    const stream = caller.open(watchService.watch, { message, ended, silent });
    stream.send({ createRequest: { ...span, startRevision: afterRevision + 1 } });
  });
}
