/** Fetches a member's `--max-learners`. The dashboard's console has its own version of this module. */
import { idToHex } from '../../../base/ids.js';
import { fieldOf, parseJson } from '../../../base/text/json.js';
import { parseSamples, vitalsOf } from '../../../diagnosis/vitals.js';
import type { Member } from '../../../gen/api.js';
import { fetchPage } from '../metrics.js';
import type { Session } from '../session.js';

/** Allows for distant members: fetching metrics over a new TLS connection takes about ten round trips. */
const metricsTimeoutMs = 6000;
const reportTimeoutMs = 3000;

/** Tries the client port, then the peer port. Checks the responder's ID, because a URL may reach another member. */
export function learnersMaxOf(session: Session, { ID, clientURLs, peerURLs }: Member): Promise<number | undefined> {
  const verifiedLimit = (id: unknown, limit: unknown): number => {
    if (id !== idToHex(ID) || typeof limit !== 'number') throw new Error('it does not say');
    return limit;
  };
  const fromMetrics = clientURLs.map(async (url) => {
    const samplesOf = parseSamples(await fetchPage(session, url, '/metrics', metricsTimeoutMs));
    return verifiedLimit(samplesOf('etcd_server_id')[0]?.[0].server_id, vitalsOf(samplesOf).learnersMax);
  });
  const fromReport = async (url: string) => {
    const report = parseJson(await fetchPage(session, url, '/quorate/repair', reportTimeoutMs));
    return verifiedLimit(fieldOf(report, 'memberId'), fieldOf(report, 'learnersMax'));
  };
  return Promise.any(fromMetrics)
    .catch(() => Promise.any(peerURLs.map(fromReport)))
    .catch(() => undefined);
}
