import type { Init, Method } from '../base/message-table.js';
import type { Caller, CallOptions } from './caller.js';
import { Feed } from './feed.js';

/** The stream is paused when this many responses are unread. */
const unreadMax = 16;

/** Yields the responses of a server-streaming call. */
export async function* responsesTo<Request, Response extends object>(
  caller: Caller,
  method: Method<Request, Response>,
  request: Init<Request>,
  options: CallOptions,
): AsyncGenerator<Response, void, undefined> {
  const unread = new Feed<Response>();
  const stream = caller.open(
    method,
    {
      message(response) {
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
  } finally {
    stream.cancel();
  }
}
