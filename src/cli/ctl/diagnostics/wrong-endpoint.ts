/** Detects two common endpoint mistakes: the wrong scheme, and a peer URL instead of a client URL. */

import { errorText } from '../../../base/error-text.js';
import { silentLogger } from '../../../base/logger.js';
import { shellWord } from '../../../base/text/shell-word.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { parseCluster } from '../../../net/running-cluster.js';
import { SecureDialing } from '../../../net/tls/secure-dialing.js';
import { securityOf } from '../connect.js';
import type { Session } from '../session.js';

/** Explains what is wrong with `url`, or returns undefined if it finds nothing. The probes send no credentials. */
export async function explainWrongEndpoint(
  session: Session,
  url: string,
  timeoutMs: number,
): Promise<string | undefined> {
  if (!/^https?:/.test(url)) return undefined;
  const isSecure = url.startsWith('https:');
  const otherUrl = url.replace(/^https?/, isSecure ? 'http' : 'https');
  const [given, other] = await Promise.all([probe(session, url, timeoutMs), probe(session, otherUrl, timeoutMs)]);
  const clientUrls = given.clientUrls ?? other.clientUrls;
  if (clientUrls !== undefined) {
    const advice =
      clientUrls.length === 0
        ? 'Set --endpoints to a client URL'
        : `Use --endpoints=${shellWord(clientUrls.join(','))}`;
    return visibleText(`${url} is a peer URL, not a client URL. ${advice}`);
  }
  if (given.schemeOk || !other.schemeOk) return undefined;
  if (isSecure) return `the server at ${url} does not use TLS. Use --endpoints=${shellWord(otherUrl)}`;
  return `the server at ${url} expects TLS. Use --endpoints=${shellWord(otherUrl)} with --cacert, and --cert and --key if it asks for them`;
}

interface ProbeResult {
  /** Whether the server speaks the URL's scheme. */
  readonly schemeOk: boolean;
  /** The client URLs of all members. Only a peer port reports them. */
  readonly clientUrls?: readonly string[];
}

async function probe(session: Session, url: string, timeoutMs: number): Promise<ProbeResult> {
  const { get } = await import('../../../net/http-client.js');
  const dialing = new SecureDialing(securityOf(session).tls ?? {}, silentLogger);
  try {
    const response = await get(url, '/members', { timeoutMs, dialing });
    const cluster = parseCluster(response);
    if (cluster.ok)
      return { schemeOk: true, clientUrls: cluster.value.members.flatMap(({ clientUrls }) => clientUrls.slice(0, 1)) };
    // Go servers return this status for a plaintext request to a TLS port.
    return { schemeOk: response.status !== 400 };
  } catch (cause) {
    return { schemeOk: /x509: |remote error: tls: /.test(errorText(cause)) };
  }
}
