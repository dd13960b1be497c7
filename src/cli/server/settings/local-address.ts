/**
 * Feature gate SetMemberLocalAddr: connections to other members come from an address that this member advertises.
 *
 * A machine with several addresses would otherwise use any of them. Members that verify certificates reject a
 * connection from an address that is not in the certificate.
 */
import { isLoopback, isUnspecified, parseIp, printIp } from '../../../base/addresses/ip.js';
import { urlAddress } from '../../../base/addresses/urls.js';
import type { Logger } from '../../../base/logger.js';
import { featureEnabled } from '../feature-gates.js';
import type { Config } from '../options.js';

/** Returns the first advertised address that peers can reach, or undefined to let the system choose. */
export function localAddressOf(config: Config, log: Logger): string | undefined {
  if (!featureEnabled(config.featureGates, 'SetMemberLocalAddr')) return undefined;
  const urls = { 'advertise-peer-urls': config.advertisePeerUrls };
  log.info('searching for a suitable member local address in AdvertisePeerURLs', urls);
  const address = config.advertisePeerUrls.map(reachableAddressIn).find(Boolean);
  if (address === undefined)
    log.warn('unable to set a member local address due to lack of suitable local addresses', urls);
  else log.info('setting member local address', { LocalAddr: address });
  return address;
}

function reachableAddressIn(url: string): string | undefined {
  const address = urlAddress(url);
  const ip = address.ok ? parseIp(address.value.host) : undefined;
  return ip === undefined || isLoopback(ip) || isUnspecified(ip) ? undefined : printIp(ip);
}
