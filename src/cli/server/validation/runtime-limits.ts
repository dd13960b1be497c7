/** Handles options that Node cannot support. */

import type { Config, OptionName } from '../options.js';
import type { Note } from './note.js';

export type Runtime = {
  /** For example 22.12.0. */
  readonly nodeVersion: string;
  /** As in `process.platform`. By default Linux. */
  readonly platform?: string;
};

/** Rejects unsupported options that are unsafe to ignore: without `--memory-mlock`, secrets may be swapped out. */
export function unsupportedOptionError(config: Config, origins: ReadonlyMap<OptionName, string>): string | undefined {
  if (!config.memoryMlock) return undefined;
  const origin = origins.get('memoryMlock');
  const source = origin === undefined || origin === '--memory-mlock' ? '' : ` (set by ${origin})`;
  return `--memory-mlock${source} is not supported, because Node cannot lock memory. To keep the member from being swapped out, remove the flag and disable swap for its service (systemd: MemorySwapMax=0)`;
}

/** Disables unsupported options that are safe to ignore. For example, k3s always sets `reuse-port`. */
export function disableUnsupportedOptions(
  config: Config,
  { nodeVersion, platform = 'linux' }: Runtime,
  notes: Note[],
): Config {
  const isSupported = reusePortPlatforms.includes(platform);
  if (!config.reusePort || (isSupported && canReusePorts(nodeVersion))) return config;
  const reason = isSupported
    ? `it needs Node 22.12 or newer, and this is Node ${nodeVersion}`
    : `Node does not support it on ${platform}`;
  notes.push({ level: 'warn', msg: '--socket-reuse-port is ignored, so the ports must be free', fields: { reason } });
  return { ...config, reusePort: false };
}

const reusePortPlatforms: readonly string[] = ['linux', 'freebsd', 'sunos', 'aix'];

/** Since Node 22.12 and 23.1, `listen` has the option `reusePort`. */
function canReusePorts(nodeVersion: string): boolean {
  const [major = 0, minor = 0] = nodeVersion.split('.').map(Number);
  return major > 23 || (major === 23 && minor >= 1) || (major === 22 && minor >= 12);
}
