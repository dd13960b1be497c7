/** The seeded requests of the twin test, through proxies. */
import { compareSequences } from '../twin/compare.js';
import { fastFlags, startTwin } from '../twin/members.js';
import { startProxy } from './proxies.js';

/** Starts a member with a proxy of its kind, and returns the endpoints of both. */
async function startProxied(t, kind, memberFlags) {
  const { endpoint } = await startTwin(t, kind, { flags: memberFlags });
  // Without an address of its own, the proxy names the members. Members refuse requests that are too long themselves.
  const flags = ['--advertise-client-url=', '--max-send-bytes=4194304'];
  return { member: endpoint, proxy: (await startProxy(t, kind, { endpoint, flags })).endpoint };
}

/**
 * The same requests go to a member, and through the proxy to another one. The responses must be equal, except that the
 * proxy may still have events that were compacted.
 */
export async function twin(t, { seed, sequences = 20 }) {
  const direct = await startTwin(t, 'quorate');
  const { member, proxy } = await startProxied(t, 'quorate', []);
  await compareSequences(t, { seed, sequences }, [
    `-etcd=${direct.endpoint}`,
    `-quorate=${proxy}`,
    `-proxied=${member}`,
  ]);
}

/**
 * The same requests go through etcd's proxy to a Go etcd, and through ours to Quorate. The responses may differ only where
 * `docs/reference/compatibility.md` says so.
 */
export async function beside(t, { seed, sequences = 20 }) {
  const [go, ours] = [await startProxied(t, 'etcd', fastFlags), await startProxied(t, 'quorate', fastFlags)];
  const servers = [`-etcd=${go.proxy}`, `-judged=${go.member}`, `-quorate=${ours.proxy}`, `-proxied=${ours.member}`];
  await compareSequences(t, { seed, sequences }, servers);
}
