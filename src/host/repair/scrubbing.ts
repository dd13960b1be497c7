/** Starts the scrub of a member's files, and triggers repairs for any damage that it finds. */
import { fileBytesOf, type Io } from '../../disk/io.js';
import { nodeIo } from '../../disk/node-io.js';
import type { FileCheck } from '../../disk/scrub/file-check.js';
import type { Storage } from '../../disk/storage.js';
import type { Assembled } from '../../member/assembly.js';
import type { RepairDirectory } from '../../member/repair/directory.js';
import { decodeIdentity, identityFileIn } from '../../member/repair/identity-file.js';

/** Starts the scrub, which runs until the storage is closed. */
export function startScrub(storage: Storage, { options, repair, boundary }: Assembled, io = nodeIo): void {
  const { scrubIntervalMs: intervalMs, autoRepair } = options;
  const { directory } = repair;
  if (intervalMs <= 0) return;
  storage.scrub?.({
    intervalMs,
    autoRepair,
    rebuild(path, error) {
      boundary.report({ kind: 'scrubbed', damage: { cause: 'values', path, error } });
      return repair.isPossible;
    },
    otherFiles: directory === undefined ? [] : [identityCheck(io, directory)],
  });
}

function identityCheck(io: Io, directory: RepairDirectory): FileCheck {
  const path = identityFileIn(directory.options.memberFolder);
  return {
    path,
    isInUse: () => directory.knowsPeers,
    async run(read) {
      const identity = decodeIdentity(await read(0, fileBytesOf(io, path)));
      return identity === undefined || identity.members.length === 0 ? 'it does not match its checksums' : undefined;
    },
    repair() {
      directory.rewriteIdentity();
      return true;
    },
  };
}
