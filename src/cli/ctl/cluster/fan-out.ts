/** Sends the same request to every endpoint. A failure is reported, and does not stop the remaining requests. */
import type { Init, Method } from '../../../base/message-table.js';
import { goErrorText } from '../failure.js';
import type { Session } from '../session.js';
import { selectEndpoints } from './endpoints.js';

export interface FanOutResult<Response> {
  readonly responses: readonly (readonly [endpoint: string, response: Response])[];
  /** The last failure, if any. */
  readonly failure: unknown;
}

/** Calls `method` at each endpoint in turn. `what` names the requested information in error messages. */
export async function fanOut<Request, Response>(
  session: Session,
  what: string,
  method: Method<Request, Response>,
  request: Init<Request>,
): Promise<FanOutResult<Response>> {
  const responses: [string, Response][] = [];
  let failure: unknown;
  for (const endpoint of await selectEndpoints(session)) {
    try {
      responses.push([endpoint, await session.call(method, request, { endpoint })]);
    } catch (cause) {
      failure = cause;
      session.output.err(`Failed to get the ${what} of endpoint ${endpoint} (${goErrorText(cause)})\n`);
    }
  }
  return { responses, failure };
}
