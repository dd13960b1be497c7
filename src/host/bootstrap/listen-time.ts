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

const defaultUrl = 'http://localhost:2380';

interface PeerUrls {
  readonly advertisePeerUrls: readonly string[];
  readonly listenPeerUrls: readonly string[];
}

export function listenMsOf({ advertisePeerUrls, listenPeerUrls }: PeerUrls, electionMs: number): number {
  const remoteMs = localMs + dialTimeoutMs + electionMs;
  if (advertisePeerUrls.join() !== defaultUrl)
    return advertisePeerUrls.every((url) => isLocal(url) || url.includes('//0.0.0.0:')) ? localMs : remoteMs;
  // The `--initial-*` flags may have been removed after the first start, so only the listeners show who can call. With
  // the default URL or a random port, this is a developer's server, which should start at once.
  const known = listenPeerUrls.filter((url) => url !== defaultUrl && !url.endsWith(':0'));
  if (known.length === 0) return 0;
  return known.every(isLocal) ? localMs : remoteMs;
}

function isLocal(url: string): boolean {
  const address = urlAddress(url);
  if (url.startsWith('unix') || !address.ok) return true;
  const { host } = address.value;
  const ip = parseIp(host);
  return host === 'localhost' || (ip !== undefined && isLoopback(ip));
}
