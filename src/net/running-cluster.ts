/** Fetches the member list from a running cluster. */
import { faultText } from '../base/fault.js';
import { type Parsed, parsed, refused } from '../base/go-text.js';
import { idFromHex } from '../base/ids.js';
import { parseJson } from '../base/json.js';
import type { Logger } from '../base/logger.js';
import type { RunningCluster } from '../cluster/joining.js';
import { membersOfJson } from '../cluster/member.js';
import { get, type HttpReply, type RequestOptions } from './http-client.js';

/** etcd's timeout for a request for the list of members. */
export const membersTimeoutMs = 10_000;

/**
 * Asks the URLs one after the other, and uses the first answer of a peer that lists itself as a voter. Any other list
 * counts only if there is no such answer, because a read replica may be far behind for a long time.
 */
export async function askForMembers(
  urls: readonly string[],
  ask: RequestOptions,
  log: Logger,
): Promise<Parsed<RunningCluster>> {
  let fallback: Parsed<RunningCluster> | undefined;
  for (const url of urls) {
    try {
      const answer = await clusterAt(url, ask);
      if (!answer.ok) log.warn(answer.why, { address: `${url}/members` });
      else if (answer.value.members.length === 0)
        fallback ??= refused('failed to get raft cluster member(s) from the given URLs');
      else if (answer.value.members.some(({ isLearner, peerUrls }) => !isLearner && peerUrls.includes(url)))
        return answer;
      else if (fallback?.ok !== true) fallback = answer;
    } catch (cause) {
      log.warn('failed to get cluster response', { address: `${url}/members`, error: faultText(cause) });
    }
  }
  return fallback ?? refused('could not retrieve cluster information from the given URLs');
}

/** Rejects if the member does not answer. */
export async function clusterAt(url: string, ask: RequestOptions): Promise<Parsed<RunningCluster>> {
  return clusterIn(await get(url, '/members', ask));
}

/** Reads an answer to `GET /members`. */
export function clusterIn({ headers, body }: HttpReply): Parsed<RunningCluster> {
  const members = membersOfJson(parseJson(body));
  const id = idFromHex(String(headers['x-etcd-cluster-id'] ?? ''));
  if (members === undefined) return refused('failed to unmarshal cluster response');
  if (id === undefined) return refused('failed to parse cluster ID');
  return parsed({ id: id as RunningCluster['id'], members });
}
