/**
 * How long a founder listens for a cluster that still has a member at its address. `kubeadm upgrade` leaves flags that
 * list only the member itself, so after a lost disk, the calls of its peers are the only sign of the cluster.
 */
import { isLoopback, parseIp } from '../../base/addresses/ip.js';
import { urlAddress } from '../../base/addresses/urls.js';

/** Members of etcd and Quorate dial a peer that refuses connections every 100 ms. */
const localMs = 350;
/** A dial to a machine that was down hangs until etcd's dial timeout: this, plus the election timeout. */
const dialTimeoutMs = 1000;

export function listenMsOf(advertisePeerUrls: readonly string[], electionMs: number): number {
  // With the default URL, this is a developer's server, which should start at once.
  if (advertisePeerUrls.join() === 'http://localhost:2380') return 0;
  return advertisePeerUrls.every(isLocal) ? localMs : localMs + dialTimeoutMs + electionMs;
}

function isLocal(url: string): boolean {
  const address = urlAddress(url);
  if (url.startsWith('unix') || !address.ok) return true;
  const { host } = address.value;
  const ip = parseIp(host);
  return host === 'localhost' || host === '0.0.0.0' || (ip !== undefined && isLoopback(ip));
}
