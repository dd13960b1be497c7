/** Notices flags of the gateway and the gRPC proxy that SRV discovery overrides, or that need it. */
import type { FlagValues } from './command-tree.js';

export const defaultEndpoint = '127.0.0.1:2379';

export function unusedDiscoveryWarning(flags: FlagValues): string | undefined {
  if (flags.get('discovery-srv'))
    return [defaultEndpoint, ''].includes(flags.get('endpoints') ?? '')
      ? undefined
      : '--endpoints has no effect, because --discovery-srv is set';
  return flags.get('discovery-srv-name') ? '--discovery-srv-name has no effect without --discovery-srv' : undefined;
}
