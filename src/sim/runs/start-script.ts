/** The script with which an operator starts a simulated member, and the faults that interrupt its first starts. */
import { defaultClusterToken, defaultPeerUrl, formatMembers } from '../../cluster/initial.js';
import type { Member } from '../../cluster/member.js';
import type { StartFlags } from '../../cluster/start/inputs.js';
import type { SimDisk } from '../machine/disk.js';
import { simulatedToken } from '../machine/placement.js';
import { dataDir } from '../machine/world.js';

/** Whether each script passes the `--initial-*` flags, given the names in the data directory. */
const scripts = {
  always: () => true,
  untilMemberExists: (names: readonly string[]) => !names.includes('member'),
  whileEmpty: (names: readonly string[]) => names.length === 0,
};
export type StartScript = keyof typeof scripts;
export const startScripts = Object.keys(scripts) as StartScript[];

export function flagsOf(script: StartScript, disk: SimDisk, own: Member, members: readonly Member[]): StartFlags {
  const initial = scripts[script](disk.peekNames(dataDir))
    ? { initialCluster: formatMembers(members), token: simulatedToken, advertisePeerUrls: own.peerUrls }
    : undefined;
  return {
    name: own.name,
    initialCluster: `${own.name}=${defaultPeerUrl}`,
    token: defaultClusterToken,
    advertisePeerUrls: [defaultPeerUrl],
    ...initial,
    isDefaultCluster: initial === undefined,
    state: 'new',
    discovers: false,
    allowsAbsent: false,
    isForced: false,
    replacesLostMember: false,
    readReplica: false,
    requiresData: false,
    listenMs: 350,
    dataDir,
  };
}

const readingCalls = new Set(['read', 'list', 'open']);

/**
 * Lets the power fail after the next `writes` calls that change or sync the disk, if the current process is still
 * starting then. Returns a function that tells whether it has.
 */
export function crashAfter(disk: SimDisk, writes: number, isStarting: () => boolean): () => boolean {
  const { epoch } = disk;
  let left = writes;
  disk.onCall = ({ kind }) => {
    if (disk.epoch !== epoch || readingCalls.has(kind) || !isStarting()) return;
    if (--left === 0) disk.crashAtCall = disk.calls + 1;
  };
  return () => left <= 0;
}
