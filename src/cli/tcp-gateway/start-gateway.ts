/** Starts the gateway and runs it until the process is signaled. */
import { errorText } from '../../base/error-text.js';
import type { Logger } from '../../base/logger.js';
import { redactArguments } from '../../base/text/redact.js';
import { openLogger } from '../../host/logging/open-logger.js';
import { exitOnUncaughtError } from '../../host/process/crash.js';
import { limitGarbage } from '../../host/process/garbage-limit.js';
import { trackConnectionBytes, trackMemoryLimit } from '../../host/process/memory-limit.js';
import { notifyReady } from '../../host/process/notify-init.js';
import { fdLimit } from '../../host/process/process-stats.js';
import { stopOnSignals } from '../../host/process/signals.js';
import { resolveAddress } from '../../net/address.js';
import { resolver } from '../../net/dns/resolver.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import { loopText } from '../../proxy/tcp/dialer.js';
import { OwnAddress } from '../../proxy/tcp/own-address.js';
import type { Endpoint } from '../../proxy/tcp/remotes.js';
import { SrvEndpoints } from '../../proxy/tcp/srv-endpoints.js';
import { TcpGateway } from '../../proxy/tcp/tcp-gateway.js';
import type { FlagValues, Output } from '../command-tree.js';
import { defaultLogSettings } from '../server/settings/log-settings.js';
import { spaceOutFullCollections } from '../server/startup/engine-tuning.js';
import { unusedDiscoveryWarning } from '../unused-discovery.js';
import { type GatewaySettings, readGatewaySettings } from './gateway-settings.js';

/** A startup error that is printed to stdout, as in etcd. */
class StartupError extends Error {
  override readonly name = 'StartupError';
}

/** Returns 0 once the gateway is running, or 1 if it fails to start. */
export async function startGateway(flags: FlagValues, output: Output): Promise<number> {
  const log = openLogger(defaultLogSettings);
  exitOnUncaughtError(log);
  log.info('Running: ', { args: redactArguments(process.argv.slice(1)) });
  try {
    const settings = readGatewaySettings(flags);
    if (!settings.ok) throw new StartupError(settings.why);
    const warning = unusedDiscoveryWarning(flags);
    if (warning !== undefined) log.warn(warning);
    await run(settings.value, log);
    return 0;
  } catch (cause) {
    if (cause instanceof StartupError) output.out(`${cause.message}\n`);
    else output.err(`${errorText(cause)}\n`);
    return 1;
  }
}

async function run(settings: GatewaySettings, log: Logger): Promise<void> {
  const { domain, srvName, isInsecure, ca, retryDelayMs } = settings;
  const dialing = new SecureDialing({ ca }, log);
  const srv = domain === '' ? undefined : new SrvEndpoints({ domain, srvName, isInsecure, log });
  if (srv !== undefined) dialing.requireDomain(domain);
  const endpoints = (await srv?.lookUp()) ?? settings.endpoints;
  const address = await resolveAddress(settings.address).catch(() => {
    throw new StartupError(`failed to resolve listen host: ${settings.address.host}`);
  });
  const own = new OwnAddress(address.host, address.port);
  await Promise.all(endpoints.map((endpoint) => rejectLoop(endpoint, own, settings)));
  if (endpoints.length === 0) throw new StartupError('no endpoints found');
  const memoryLimitBytes = trackMemoryLimit();
  spaceOutFullCollections(memoryLimitBytes);
  limitGarbage(memoryLimitBytes);
  const gateway = await TcpGateway.listen({
    ...{ address, endpoints, dialing, retryDelayMs, log },
    descriptorsMax: fdLimit(),
    connectionBytes: trackConnectionBytes(),
    memoryLimitBytes,
  });
  const srvTimer = srv?.poll(retryDelayMs, (changed) => void gateway.setEndpoints(changed));
  stopOnSignals(log, () => {
    clearInterval(srvTimer);
    return gateway.close();
  });
  await gateway.probeInactive();
  notifyReady(log, process.env);
  log.info('ready to proxy client requests', { endpoints: gateway.endpoints });
}

/** Fails at startup if an endpoint is the gateway's own address. Each connection is checked again later. */
async function rejectLoop(endpoint: Endpoint, own: OwnAddress, { listenAddr }: GatewaySettings): Promise<void> {
  const found = endpoint.host === '' ? [''] : await addressesOf(endpoint.host);
  const loop = found.find((address) => own.matches(address, endpoint.port));
  if (loop !== undefined) throw new StartupError(loopText(endpoint, loop, listenAddr));
}

/** Limits DNS lookups, so that one hanging name does not block startup. */
const lookupTimeoutMs = 1000;

async function addressesOf(host: string): Promise<readonly string[]> {
  const signal = AbortSignal.timeout(lookupTimeoutMs);
  try {
    return await resolver().addressesOf(host, signal);
  } catch {
    if (signal.aborted) return [];
    throw new StartupError(`failed to resolve endpoint host: ${host}`);
  }
}
