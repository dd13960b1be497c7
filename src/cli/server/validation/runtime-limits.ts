/** Options that ask for something which Node cannot do. */

import type { Config, OptionName } from '../options.js';
import type { Note } from './note.js';

export type Runtime = {
  /** For example 22.12.0. */
  readonly nodeVersion: string;
  /** As in `process.platform`. By default Linux. */
  readonly platform?: string;
};

/** Returns why the member cannot start with these options, or undefined. Without the lock, secrets could reach swap. */
export function impossible(config: Config, origins: ReadonlyMap<OptionName, string>): string | undefined {
  if (!config.memoryMlock) return undefined;
  const origin = origins.get('memoryMlock');
  const source = origin === undefined || origin === '--memory-mlock' ? '' : ` (set by ${origin})`;
  return `--memory-mlock${source} is not possible, because Node cannot lock memory. To keep the member from being swapped out, remove the flag and forbid swap for its service (systemd: MemorySwapMax=0)`;
}

/** Turns off what a member can safely do without. k3s, for one, always asks for `reuse-port`. */
export function withinRuntime(config: Config, { nodeVersion, platform = 'linux' }: Runtime, notes: Note[]): Config {
  const isSupported = reusingPlatforms.includes(platform);
  if (!config.socketReusePort || (isSupported && canReusePorts(nodeVersion))) return config;
  const reason = isSupported
    ? `it needs Node 22.12 or newer, and this is Node ${nodeVersion}`
    : `Node does not support it on ${platform}`;
  notes.push({ level: 'warn', msg: '--socket-reuse-port is ignored, so the ports must be free', fields: { reason } });
  return { ...config, socketReusePort: false };
}

const reusingPlatforms: readonly string[] = ['linux', 'freebsd', 'sunos', 'aix'];

/** Since Node 22.12 and 23.1, `listen` has the option `reusePort`. */
function canReusePorts(nodeVersion: string): boolean {
  const [major = 0, minor = 0] = nodeVersion.split('.').map(Number);
  return major > 23 || (major === 23 && minor >= 1) || (major === 22 && minor >= 12);
}
