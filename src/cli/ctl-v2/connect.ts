/** Connects to the cluster given by flags and environment variables. */

import { urlAddress, urlOf } from '../../base/addresses/urls.js';
import { errorText } from '../../base/error-text.js';
import { silentLogger } from '../../base/logger.js';
import { quote } from '../../base/text/go-text.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import { promptPassword } from '../ctl/prompt-password.js';
import { unusedTlsWarning } from '../unused-tls.js';
import { Cluster } from './client/cluster.js';
import { ClusterUnavailable, NoResponse } from './client/errors.js';
import type { ApiRequest, ConnectOptions } from './client/exchange.js';
import { listMembers } from './client/members.js';
import { adminFailure, exitCode, Failure, toFailure } from './failure.js';
import type { Session } from './session.js';

const defaultEndpoints = 'http://127.0.0.1:2379,http://127.0.0.1:4001';
const tlsFlags = ['ca-file', 'cert-file', 'key-file'];

/** Connects to the cluster and discovers its other members, unless `--no-sync` is set. */
export async function openCluster(session: Session): Promise<Cluster> {
  const cluster = await openGivenCluster(session);
  const debug = debugPrinter(session);
  if (!session.isOn('no-sync')) {
    debug(`start to sync cluster using endpoints(${cluster.endpoints.join()})`);
    await syncEndpoints(session, cluster);
    debug(`got endpoints(${cluster.endpoints.join()}) after sync`);
  }
  debug(`Cluster-Endpoints: ${cluster.endpoints.join(', ')}`);
  return cluster;
}

/** Connects to the given endpoints only, without discovering other members. */
export async function openGivenCluster(session: Session): Promise<Cluster> {
  const endpoints = await endpointsOf(session);
  const warning = unusedTlsWarning(
    endpoints,
    tlsFlags.filter((flag) => flagOrEnv(session, flag) !== ''),
  );
  if (warning !== undefined) session.output.err(`Warning: ${warning}\n`);
  const connectOptions = {
    ...connectOptionsOf(session),
    login: await credentialsOf(session),
    onRequest: session.isOn('debug')
      ? (apiRequest: ApiRequest, url: string) => session.output.err(curlCommand(apiRequest, url))
      : undefined,
  };
  return new Cluster(endpoints, connectOptions, session.durationMs('timeout'));
}

export function debugPrinter(session: Session): (line: string) => void {
  return session.isOn('debug') ? (line) => session.output.err(`${line}\n`) : () => {};
}

async function syncEndpoints(session: Session, cluster: Cluster): Promise<void> {
  try {
    const members = await listMembers(cluster, session.timeoutSignal());
    const urls = members.flatMap(({ clientURLs }) => clientURLs);
    if (urls.length === 0) throw noPublishedUrls(cluster.endpoints);
    cluster.useEndpoints(endpointsAfterSync(cluster.endpoints, urls));
  } catch (cause) {
    // Other errors are ignored here, because the actual request will report them.
    if (isDisconnected(cause)) throw toFailure(cause, exitCode.badConnection);
    if (cause instanceof Failure && cause.exitCode === exitCode.serverError) throw cause;
  }
}

/** Members may advertise URLs without TLS too. Someone who gave only `https` must not send a password to those. */
export function endpointsAfterSync(given: readonly string[], advertised: readonly string[]): readonly string[] {
  const isSecure = (url: string) => /^https:/i.test(url);
  if (!given.every(isSecure)) return advertised;
  return advertised.some(isSecure) ? advertised.filter(isSecure) : given;
}

function noPublishedUrls(endpoints: readonly string[]): Failure {
  const lines = [
    'etcd cluster has no published client endpoints.',
    `Try '--no-sync' if you want to access non-published client endpoints(${endpoints.join()}).`,
    'Error:  client: no endpoints available',
  ];
  return new Failure(`${lines.join('\n')}\n`, exitCode.serverError);
}

function isDisconnected(cause: unknown): boolean {
  if (cause instanceof ClusterUnavailable) return cause.errors.every(isDisconnected);
  return cause instanceof NoResponse && cause.isUnreachable;
}

const flagOrEnv = (session: Session, flag: string): string =>
  session.text(flag) || (process.env[`ETCDCTL_${flag.replaceAll('-', '_').toUpperCase()}`] ?? '');

async function endpointsOf(session: Session): Promise<readonly string[]> {
  const found = await discoverEndpoints(session);
  const names = ['endpoints', 'endpoint', 'peers'];
  const given = names.map((flag) => flagOrEnv(session, flag)).find((list) => list !== '') ?? defaultEndpoints;
  const endpoints = found.length > 0 ? found : given.split(',');
  return endpoints.map((endpoint) => {
    const url = endpoint.includes('://') ? endpoint : urlOf('http', endpoint);
    if (!/^https?:/i.test(url)) throw adminFailure(`unsupported protocol scheme ${quote(url.split(':', 1)[0] ?? '')}`);
    if (!urlAddress(url).ok || !/^https?:\/\/[^/]/i.test(url))
      throw adminFailure(`parse ${quote(endpoint)}: invalid URL`);
    return url;
  });
}

const acceptsInsecure = (session: Session): boolean =>
  session.isOn('insecure-discovery') || (process.env.ETCDCTL_INSECURE_DISCOVERY ?? '') !== '';

async function discoverEndpoints(session: Session): Promise<readonly string[]> {
  const domain = flagOrEnv(session, 'discovery-srv');
  if (domain === '') return [];
  const { srvEndpoints } = await import('../../client/srv-endpoints.js');
  const found = await srvEndpoints(domain, process.env.ETCDCTL_DISCOVERY_SRV_NAME).catch((cause: unknown) => {
    throw adminFailure(errorText(cause));
  });
  return found.flatMap(({ url }) => {
    if (acceptsInsecure(session) || !url.startsWith('http://')) return [url];
    session.output.err(`ignoring discovered insecure endpoint "${url}"\n`);
    return [];
  });
}

/** Returns the TLS settings, without login credentials. */
export function connectOptionsOf(session: Session): ConnectOptions {
  const [ca, cert, key] = tlsFlags.map((flag) => flagOrEnv(session, flag) || undefined);
  const domain = acceptsInsecure(session) ? '' : flagOrEnv(session, 'discovery-srv');
  return { dialing: dialingWith({ ca, cert, key }), domain: domain === '' ? undefined : domain };
}

function dialingWith(files: Record<'ca' | 'cert' | 'key', string | undefined>): SecureDialing {
  try {
    return new SecureDialing(files, silentLogger);
  } catch (cause) {
    throw adminFailure(errorText(cause));
  }
}

const curlCommand = ({ method, body }: ApiRequest, url: string): string =>
  `cURL Command: curl -X ${method} ${url}${body === undefined ? '' : ` -d ${quote(body)}`}\n`;

async function credentialsOf(session: Session): Promise<string | undefined> {
  const user = flagOrEnv(session, 'username');
  if (user === '' || user.includes(':')) return user || undefined;
  return `${user}:${await promptPassword(session.output, 'Password: ')}`;
}
