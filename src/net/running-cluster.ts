/** Fetches the member list from a running cluster. */
import { errorText } from '../base/error-text.js';
import { idFromHex } from '../base/ids.js';
import type { Logger } from '../base/logger.js';
import { type Parsed, parsed, parseFailure } from '../base/text/go-text.js';
import { parseJson } from '../base/text/json.js';
import type { RunningCluster } from '../cluster/joining.js';
import { membersOfJson } from '../cluster/member.js';
import { get, type HttpClientResponse, type RequestOptions } from './http-client.js';

/** etcd's timeout for a request for the list of members. */
export const membersTimeoutMs = 10_000;

/**
 * Queries the URLs in order, and uses the first response from a peer that lists itself as a voter. Any other list is
 * only a fallback, because a read replica may be far behind for a long time.
 */
export async function fetchMembers(
  urls: readonly string[],
  options: RequestOptions,
  log: Logger,
): Promise<Parsed<RunningCluster>> {
  let fallback: Parsed<RunningCluster> | undefined;
  for (const url of urls) {
    try {
      const result = await fetchCluster(url, options);
      if (!result.ok) log.warn(result.why, { address: `${url}/members` });
      else if (result.value.members.length === 0)
        fallback ??= parseFailure('failed to get raft cluster member(s) from the given URLs');
      else if (result.value.members.some(({ isLearner, peerUrls }) => !isLearner && peerUrls.includes(url)))
        return result;
      else if (fallback?.ok !== true) fallback = result;
    } catch (cause) {
      log.warn('failed to get cluster response', { address: `${url}/members`, error: errorText(cause) });
    }
  }
  return fallback ?? parseFailure('could not retrieve cluster information from the given URLs');
}

/** Fetches the cluster ID and member list from one peer. Rejects if the peer does not respond. */
export async function fetchCluster(url: string, options: RequestOptions): Promise<Parsed<RunningCluster>> {
  return parseCluster(await get(url, '/members', options));
}

/** Parses a response to `GET /members`. */
export function parseCluster({ headers, body }: HttpClientResponse): Parsed<RunningCluster> {
  const members = membersOfJson(parseJson(body));
  const id = idFromHex(String(headers['x-etcd-cluster-id'] ?? ''));
  if (members === undefined) return parseFailure('failed to unmarshal cluster response');
  if (id === undefined) return parseFailure('failed to parse cluster ID');
  return parsed({ id: id as RunningCluster['id'], members });
}
