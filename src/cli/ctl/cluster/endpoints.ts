/** Selects the endpoints for commands that query each member individually. */
import { clusterService, maintenanceService } from '../../../gen/api.js';
import type { CommandFlag } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { endpointsOf, usesDiscovery } from '../connect.js';
import { exitCode, Failure, goErrorText } from '../failure.js';
import type { Session } from '../session.js';

export const clusterFlag: CommandFlag = bool('cluster', 'use all endpoints from the cluster member list');

/** Returns `--endpoints`, or all members' client URLs if `--cluster` is set. `isWrite` marks a modifying command. */
export async function selectEndpoints(session: Session, isWrite = false): Promise<readonly string[]> {
  session.configure();
  // Honor SRV discovery. etcdctl ignores it here, and acts on whatever listens at the default endpoint.
  const isOnCli = (flag: string) => session.line.given.has(flag);
  const isExplicit = session.isGiven('endpoints') && (isOnCli('endpoints') || !isOnCli('discovery-srv'));
  if (!session.isOn('cluster')) {
    if (isExplicit || !usesDiscovery(session)) return session.text('endpoints').split(',');
    const found = await endpointsOf(session);
    if (found.length === 0) throw new Failure('discovery found no endpoint that may be used', exitCode.error);
    return found;
  }
  const { header, members } = await session.call(clusterService.memberList, { linearizable: true }).catch((cause) => {
    throw new Failure(`failed to fetch endpoints from etcd cluster member list: ${goErrorText(cause)}`, exitCode.error);
  });
  const endpoints = await endpointsOf(session);
  const headerAt = async (endpoint: string) => {
    const calls = await session.memberCalls();
    const status = await calls.call(maintenanceService.status, {}, { endpoint, timeoutMs: probeMs }).catch(() => {});
    return status?.header;
  };
  // All single-member clusters with default settings have the same IDs, so trust only the user's endpoint.
  const soleEndpoint = async (): Promise<string | undefined> => {
    if (members.length !== 1) return undefined;
    if (endpoints.length === 1) return endpoints[0];
    const headers = await Promise.all(endpoints.map(headerAt));
    return endpoints.find((_, i) => headers[i]?.memberId === members[0]?.ID);
  };
  const sole = isWrite ? await soleEndpoint() : undefined;
  if (sole !== undefined) return [members[0]?.clientURLs.find((url) => url.endsWith(`://${sole}`)) ?? sole];
  const verifyUrl = async (url: string): Promise<string> => {
    // Skip the check if there is no cluster ID, as when a proxy lists its fellow proxies as members.
    if (!header?.clusterId || endpoints.some((each) => hostOf(each) === hostOf(url))) return url;
    const clusterId = (await headerAt(url))?.clusterId;
    if (clusterId !== undefined && clusterId !== header.clusterId)
      throw new Failure(
        `${url} is advertised, but a member of another cluster answers at this URL. Use --endpoints instead of --cluster`,
        exitCode.error,
      );
    return (isLoopback(url) && (await soleEndpoint())) || url;
  };
  return Promise.all(members.flatMap(({ clientURLs }) => clientURLs).map(verifyUrl));
}

const probeMs = 2000;

export const hostOf = (endpoint: string) => endpoint.replace(/^\w+:\/\/|\/$/g, '').replace(/^localhost:/, '127.0.0.1:');

/** Whether a URL points at this machine, where the listener may not be the member that advertises the URL. */
const isLoopback = (url: string): boolean => /^(127\.[\d.]+|0\.0\.0\.0|\[::1?\]):\d+$/.test(hostOf(url));
