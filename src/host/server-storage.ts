/** Starts the background tasks of a server's storage, and closes it cleanly. The simulator uses this too. */

import { type Io, readFileSize } from '../disk/io.js';
import { nodeIo } from '../disk/node-io.js';
import type { FileCheck } from '../disk/scrub/file-check.js';
import type { Storage } from '../disk/storage.js';
import type { SnapshotStore } from '../net/peers/peer-deps.js';
import type { RepairDirectory } from '../repair/damage/directory.js';
import { decodeIdentity, identityFileIn } from '../repair/damage/identity-file.js';
import type { LifecycleLink } from '../repair/lifecycle/link.js';
import type { Server } from '../server/server.js';
import { adviceFor } from './repair/damage-advice.js';
import { reportingFileReceiver, reportingReceiver } from './repair/repair-receiver.js';

/** Starts the scrub and the saving of the key index, which run until the storage is closed, and reports damage. */
export function startStorageTasks(
  storage: Storage,
  server: Server,
  link: LifecycleLink | undefined,
  { io = nodeIo, isEmbedded = false } = {},
): void {
  const { options, mode, boundary, repair } = server.assembled;
  const { scrubIntervalMs: intervalMs, autoRepair } = options;
  const directory = link?.directory;
  if (intervalMs > 0)
    storage.scrub?.({
      intervalMs,
      autoRepair,
      rebuild(path, error) {
        repair.report({ kind: 'scrubbed', damage: { cause: 'values', path, error } });
        return directory?.canRepair === true;
      },
      otherFiles: directory === undefined ? [] : [identityCheck(io, directory)],
    });
  storage.keepSavingIndex?.(() => server.usableStore);
  if (directory === undefined) return;
  // Background writes have no caller to throw to, so they report damage through these callbacks.
  storage.onDamage?.({
    tryRepair(found) {
      // A shutdown in progress would wait forever for the failed writes.
      if (directory.canRepair && link?.lifecycle.state !== 'stopping') boundary.handleError(found);
      return mode.current === 'halted';
    },
    abandonsWrites() {
      // Halt instead of exiting with status 74, which would end the embedding program.
      if (isEmbedded && link?.lifecycle.state === 'stopping') boundary.halt();
      return mode.current === 'halted';
    },
    advice: () => adviceFor(directory, autoRepair),
  });
}

/** Returns the transport's snapshot store. `server` returns undefined at first, because the transport predates it. */
export function snapshotStoreOf(
  storage: Storage,
  server: () => Server | undefined,
  directory: RepairDirectory | undefined,
  io = nodeIo,
): SnapshotStore {
  return {
    receiveDatabase: (index, transfer) => reportingReceiver(storage.receiveDatabase(index, transfer), directory, io),
    receiveFiles: () => reportingFileReceiver(storage.receiveFiles?.(), directory, io),
    removeFiles: () => storage.snapshotSpace?.removeFiles(),
    space: storage.snapshotSpace,
    position() {
      const assembled = server()?.assembled;
      if (assembled === undefined || assembled.mode.current === 'halted') return undefined;
      const { inbox, node, committer } = assembled;
      const { term, log } = node.raft;
      return {
        term,
        lastIndex: log.lastIndex(),
        committed: log.committed,
        durableIndex: committer.durable,
        heldIndex: inbox.historyGuard?.heldIndex,
        missedBytes: log.unstable.snapshot && inbox.missedBytes,
      };
    },
  };
}

/** Saves what the next start would otherwise rebuild, and closes the storage. Call it after `server.stop`. */
export async function closeStorage(storage: Storage, server: Server): Promise<void> {
  await new Promise<void>((resolve) => server.finish(resolve));
  const store = server.usableStore;
  if (store !== undefined) await storage.saveIndex(store);
  await storage.close(server.assembled.logWriter.takeUnwrittenHardState());
}

function identityCheck(io: Io, directory: RepairDirectory): FileCheck {
  const path = identityFileIn(directory.options.memberFolder);
  return {
    path,
    isInUse: () => directory.knowsPeers,
    async run(read) {
      const identity = decodeIdentity(await read(0, await readFileSize(io, path)));
      return identity === undefined || identity.members.length === 0 ? 'it does not match its checksums' : undefined;
    },
    repair() {
      directory.rewriteIdentity();
      return true;
    },
  };
}
