/** The route on the peer port by which a member reports whether it is low on memory or disk space. */
import { type ClusterId, idToHex } from '../base/ids.js';
import { spaceStatuses } from '../member/resources/pressure.js';
import { pressurePrefix } from '../member/resources/pressure-reports.js';
import type { ResourceMonitor } from '../member/resources/resource-monitor.js';
import { errorResponse, type Handler, okEmpty } from './message.js';

export function pressureRoute(
  clusterId: ClusterId,
  monitor: Pick<ResourceMonitor, 'onPeerReport'>,
): readonly [string, Handler] {
  const handler: Handler = ({ method, path, headers }, respond) => {
    if (method !== 'POST') return respond(errorResponse(405, 'Method Not Allowed', { Allow: 'POST' }));
    if (headers['x-etcd-cluster-id'] !== idToHex(clusterId)) return respond(errorResponse(412, 'cluster ID mismatch'));
    const [, id = '', word] = /^(\w+)\/(\w+)$/.exec(path.slice(pressurePrefix.length)) ?? [];
    const report = spaceStatuses.find((each) => each === word);
    const isKnown = report !== undefined && monitor.onPeerReport(id, report);
    respond(isKnown ? okEmpty : errorResponse(400, 'unknown member or report'));
  };
  return [pressurePrefix, handler];
}
