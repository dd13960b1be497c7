/** Parses v2 API responses. */
import { parseJson, scalarText } from '../../../base/text/json.js';
import { adminFailure } from '../failure.js';
import { KeyError } from './errors.js';
import type { Reply } from './exchange.js';

const invalidJsonText = 'client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint';
const v2DisabledText = 'the server does not serve the v2 API: start it with --enable-v2';

const fieldIn = (error: unknown, name: string, fallback = '') => scalarText(Object(error)[name], fallback);

/** Parses a response of the keys API. Throws a `KeyError` if it reports an error. */
export function parseKeyReply({ status, body }: Reply): unknown {
  const json = parseJson(body);
  if (json === undefined) throw new KeyError(status === 404 ? v2DisabledText : invalidJsonText);
  if (status === 200 || status === 201) return json;
  const [errorCode, index] = ['errorCode', 'index'].map((name) => fieldIn(json, name, '0'));
  throw new KeyError(`${errorCode}: ${fieldIn(json, 'message')} (${fieldIn(json, 'cause')}) [${index}]`);
}

/**
 * Parses a response of the members or auth API, and throws a `Failure` if it reports an error. `messageStatuses` lists
 * the error statuses that carry a message; by default, all do.
 */
export function parseAdminReply({ status, body }: Reply, messageStatuses?: readonly number[]): unknown {
  const json = parseJson(body);
  if (status < 300 && (json !== undefined || body === '')) return json;
  if (json === undefined && status === 404) throw adminFailure(v2DisabledText);
  if (messageStatuses?.includes(status) === false) throw adminFailure(`unexpected status code ${status}`);
  if (json === undefined) throw adminFailure(invalidJsonText);
  throw adminFailure(fieldIn(json, 'message'));
}
