/** Parses v2 API responses. */
import { parseJson, scalarText } from '../../../base/json.js';
import { refused } from '../failure.js';
import { KeyError } from './errors.js';
import type { Reply } from './exchange.js';

const notJson = 'client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint';
const notServed = 'the server does not serve the v2 API: start it with --enable-v2';

const fieldIn = (error: unknown, name: string, fallback = '') => scalarText(Object(error)[name], fallback);

/** Parses a response of the keys API. Throws a `KeyError` if it reports an error. */
export function keyAnswer({ status, body }: Reply): unknown {
  const answer = parseJson(body);
  if (answer === undefined) throw new KeyError(status === 404 ? notServed : notJson);
  if (status === 200 || status === 201) return answer;
  const [errorCode, index] = ['errorCode', 'index'].map((name) => fieldIn(answer, name, '0'));
  throw new KeyError(`${errorCode}: ${fieldIn(answer, 'message')} (${fieldIn(answer, 'cause')}) [${index}]`);
}

/**
 * Parses a response of the members or auth API, and throws a `Failure` if it reports an error. `explained` lists the
 * error statuses that carry a message; by default, all do.
 */
export function adminAnswer({ status, body }: Reply, explained?: readonly number[]): unknown {
  const answer = parseJson(body);
  if (status < 300 && (answer !== undefined || body === '')) return answer;
  if (answer === undefined && status === 404) throw refused(notServed);
  if (explained?.includes(status) === false) throw refused(`unexpected status code ${status}`);
  if (answer === undefined) throw refused(notJson);
  throw refused(fieldIn(answer, 'message'));
}
