/** Lets a wrapper of a `Caller` see or change a stream's messages, without losing its other events. */
import type { StreamEvents } from './caller.js';

/** Applies `map` to each message. The `Required` result makes the compiler flag any event that is not forwarded. */
export function mappedEvents<Response>(
  events: StreamEvents<Response>,
  map: (response: Response) => Response,
): Required<StreamEvents<Response>> {
  return {
    message: (response) => events.message(map(response)),
    ended: (error) => events.ended(error),
    silent: (isAlive) => events.silent?.(isAlive),
  };
}
