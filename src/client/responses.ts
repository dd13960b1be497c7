import type { Init, Method } from '../base/message-table.js';
import { grpcCode } from '../wire/grpc/service.js';
import type { Caller, CallOptions } from './caller.js';
import { EtcdError } from './errors.js';
import { Feed } from './feed.js';

/** The stream is paused when this many responses are unread. */
const unreadMax = 16;

/** Whether a call timed out in the client or in the member, whose own deadline may be shorter. */
export const isTimeout = (cause: unknown): boolean =>
  cause instanceof EtcdError &&
  (cause.code === grpcCode.deadlineExceeded || cause.is('contextDeadlineExceeded', 'timeout'));

/** Yields the responses of a server-streaming call. */
export async function* responsesTo<Request, Response extends object>(
  caller: Caller,
  method: Method<Request, Response>,
  request: Init<Request>,
  options: CallOptions,
): AsyncGenerator<Response, void, undefined> {
  const unread = new Feed<Response>();
  let hasResponded = false;
  const stream = caller.open(
    method,
    {
      message(response) {
        hasResponded = true;
        unread.push(response);
        if (unread.size >= unreadMax) stream.pause();
      },
      ended: (error) => unread.end(options.signal?.aborted ? options.signal.reason : error),
    },
    options,
  );
  stream.send(request);
  stream.halfClose();
  try {
    for (let response = await unread.next(); response !== undefined; response = await unread.next()) {
      yield response;
      if (unread.size === 0) stream.resume();
    }
  } catch (cause) {
    // Report the member as unresponsive, so that the next attempt goes to another one.
    if (!hasResponded && isTimeout(cause)) stream.cancel('unanswered');
    throw cause;
  } finally {
    stream.cancel();
  }
}
