/** For tests: a gRPC proxy in this process, in front of a member. */
import { silentLogger } from '../base/logger.js';
import { Channel } from '../client/channel/channel.js';
import { SecureDialing } from '../net/secure-dialing.js';
import type { TlsSettings } from '../net/tls-settings.js';
import { GrpcProxy, type GrpcProxyOptions } from '../proxy/grpc/grpc-proxy.js';

export interface TestedProxy {
  readonly url: string;
  readonly proxy: GrpcProxy;
}

export async function startTestedProxy(
  endpoints: string | readonly string[],
  options: Partial<GrpcProxyOptions> = {},
  tls?: TlsSettings,
): Promise<TestedProxy> {
  const proxy = new GrpcProxy({
    channel: new Channel({ endpoints, detectsHistoryReset: true }),
    dialing: new SecureDialing({}, silentLogger),
    sentBytesMax: 2 << 20,
    receivedBytesMax: 0x7fff_ffff,
    namespace: '',
    advertised: '',
    limits: {},
    self: undefined,
    families: () => [],
    log: silentLogger,
    ...options,
  });
  const scheme = tls === undefined ? 'http' : 'https';
  const { port } = await proxy.listen(`${scheme}://127.0.0.1:0`, tls);
  return { url: `${scheme}://127.0.0.1:${port}`, proxy };
}
