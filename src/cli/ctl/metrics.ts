/** Reads what a member measures, for what no method of the API tells. */
import { silentLogger } from '../../base/logger.js';
import { urlOf } from '../../base/urls.js';
import { securityOf } from './connect.js';
import type { Session } from './session.js';

export type Metrics = (name: string) => number | undefined;

/** Rejects if the member does not tell. */
export async function metricsOf(session: Session, endpoint: string, timeoutMs: number): Promise<Metrics> {
  const { get } = await import('../../net/ask.js');
  const { SecureDialing } = await import('../../net/secure-dialing.js');
  const { tls } = securityOf(session);
  const scheme = tls === undefined ? 'http' : 'https';
  const url = endpoint.includes('://') ? endpoint : urlOf(scheme, endpoint);
  const { body } = await get(url, '/metrics', { timeoutMs, dialing: new SecureDialing(tls ?? {}, silentLogger) });
  return (name) => {
    const found = new RegExp(`^${name} (\\S+)$`, 'm').exec(body)?.[1];
    return found === undefined ? undefined : Number(found);
  };
}
