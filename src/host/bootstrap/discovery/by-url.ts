/** Finds the members of a new cluster through v2 discovery, which etcd supports up to 3.5. */

import type { Logger } from '../../../base/logger.js';
import { withoutPassword } from '../../../base/text/redact.js';
import { hasFoundedAlone, isValid, parseClusterSize, registrantOf } from '../../../cluster/discovery.js';
import type { LocalPeer } from './by-srv.js';
import { DiscoveryFailed, joinCluster, type LogEvent, RegistryJoin, withRetries } from './joining.js';
import { RegistryError } from './registry.js';
import { type UrlDiscovery, UrlRegistry } from './url-registry.js';

/** Resolves to the members as `name=url,name=url`. Rejects with `DiscoveryFailed`. */
export async function membersByUrl(discovery: UrlDiscovery, own: LocalPeer, log: Logger): Promise<string> {
  const { url } = discovery;
  const logEvent: LogEvent = (level, msg, more) => log[level](msg, { 'discovery-url': withoutPassword(url), ...more });
  const join = async () => {
    const registry = new UrlRegistry(discovery, log);
    const registrant = registrantOf(own.name, own.advertisePeerUrls, url);
    if (hasFoundedAlone(registrant, await withRetries(() => registry.read(), logEvent)))
      throw new Error('discovery: found duplicate id: this member has used the URL before, and its data is missing');
    return new RegistryJoin(registrant, registry, logEvent).join();
  };
  return joinCluster(join, logEvent);
}

/** For a proxy: resolves to the members once there are enough, without joining them. Rejects with `DiscoveryFailed`. */
export async function clusterAtUrl(discovery: UrlDiscovery, log: Logger): Promise<string> {
  const logEvent: LogEvent = (level, msg, more) =>
    log[level](msg, { 'discovery-url': withoutPassword(discovery.url), ...more });
  try {
    const registry = new UrlRegistry(discovery, log);
    let cluster: string | undefined;
    while (cluster === undefined) cluster = await withRetries(() => pollCompleteCluster(registry), logEvent);
    return cluster;
  } catch (cause) {
    throw new DiscoveryFailed(cause);
  }
}

/** Returns the member list once all have registered. Otherwise waits for a change, and returns undefined. */
async function pollCompleteCluster(registry: UrlRegistry): Promise<string | undefined> {
  const { size: text, registrants, revision } = await registry.read();
  const size = parseClusterSize(text);
  if (!size.ok) throw new RegistryError(`discovery: ${size.why}`);
  const members = registrants.filter(isValid).slice(0, size.value);
  if (members.length === size.value) return members.map(({ urls }) => urls).join();
  await registry.waitForChange(revision);
  return undefined;
}
