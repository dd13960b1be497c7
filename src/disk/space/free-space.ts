/**
 * How much of a file system this process may use. `statfs` reports what is left for ordinary users, but ext4 reserves
 * another 5 % for root. A member runs as root under kubeadm and in most containers.
 *
 * Source: `ext4_has_free_clusters` and `ext4_statfs` in Linux.
 */
import { readFileSync, statfsSync, statSync } from 'node:fs';
import type { VolumeStats } from '../io.js';

const ext4Type = 0xef53;
const sysResourceBit = 1n << 24n;

export interface ProcessCredentials {
  readonly uid: number;
  readonly gids: readonly number[];
  /** The texts of `/proc/self/status` and `/proc/self/uid_map`. */
  readonly status: string;
  readonly uidMap: string;
}

/** Whether the process may use ext4's reserved blocks. The mount `options` name their owner, root by default. */
export function mayUseReservedBlocks({ uid, gids, status, uidMap }: ProcessCredentials, options: string): boolean {
  // In a user namespace, root is an ordinary user of the host.
  if (!/^\s*0\s+0\s+4294967295\s*$/.test(uidMap)) return false;
  const idOf = (name: string) => Number(new RegExp(`\\b${name}=(\\d+)`).exec(options)?.[1] ?? 0);
  const capabilities = BigInt(`0x${/^CapEff:\s*(\w+)/m.exec(status)?.[1] ?? 0}`);
  const group = idOf('resgid');
  return uid === idOf('resuid') || (group !== 0 && gids.includes(group)) || (capabilities & sysResourceBit) !== 0n;
}

/** Whether each device's reserved blocks may be used. */
const isPrivilegedByDevice = new Map<bigint, boolean>();

/** Like `statfs`, but `bavail` counts the blocks that this process may use. */
export function usableVolumeOf(path: string): VolumeStats {
  const stats = statfsSync(path);
  if (stats.type !== ext4Type || process.platform !== 'linux') return stats;
  const { dev } = statSync(path, { bigint: true });
  if (!isPrivilegedByDevice.has(dev)) isPrivilegedByDevice.set(dev, isPrivilegedOn(dev));
  // ext4 keeps these blocks even from root.
  const internalBlocks = Math.min(Math.ceil(stats.blocks / 50), 4096);
  if (isPrivilegedByDevice.get(dev) === true) stats.bavail = Math.max(stats.bavail, stats.bfree - internalBlocks);
  return stats;
}

function isPrivilegedOn(device: bigint): boolean {
  const read = (name: string) => readFileSync(`/proc/self/${name}`, 'latin1');
  const number = `${(device >> 8n) & 0xfffn}:${(device & 0xffn) | ((device >> 12n) & 0xfff00n)}`;
  try {
    const mounts = read('mountinfo').split('\n');
    const fields = mounts.map((line) => line.split(' ')).find((mount) => mount[2] === number);
    const ids = { uid: process.geteuid?.() ?? -1, gids: process.getgroups?.() ?? [] };
    return mayUseReservedBlocks({ ...ids, status: read('status'), uidMap: read('uid_map') }, fields?.at(-1) ?? '');
  } catch {
    // Without /proc, assume that the reserved blocks are unavailable.
    return false;
  }
}
