/** Finds a new cluster's members through a token in another cluster. As in etcd, only the first login times out. */
import type { Logger } from '../../../base/logger.js';
import { registrantOf } from '../../../cluster/discovery.js';
import type { LocalPeer } from './by-srv.js';
import { joinCluster, type LogEvent, RegistryJoin } from './joining.js';
import { type RegistryAccess, RegistryClient } from './registry-client.js';

export interface TokenDiscovery extends RegistryAccess {
  /** Created by `quorate discovery new`. Each token is valid for one cluster. */
  readonly token: string;
}

/** Resolves to the members as `name=url,name=url`. Rejects with `DiscoveryFailed`. */
export async function membersByToken(discovery: TokenDiscovery, own: LocalPeer, log: Logger): Promise<string> {
  const { token, endpoints } = discovery;
  const fields = { 'discovery-token': token, 'discovery-endpoints': endpoints.join() };
  const logEvent: LogEvent = (level, msg, more) => log[level](msg, { ...fields, ...more });
  log.info('Bootstrapping cluster using v3 discovery.');
  const join = async () => {
    using registry = new RegistryClient(token, discovery, log);
    await registry.login();
    return await new RegistryJoin(registrantOf(own.name, own.advertisePeerUrls, token), registry, logEvent).join();
  };
  return joinCluster(join, logEvent);
}
