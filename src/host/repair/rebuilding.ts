/** Runs a `Rebuild` on this machine: with connections to the peers, but without raft. */
import type { DiskCounters } from '../../base/counters.js';
import { printBytes } from '../../base/go-text.js';
import type { Logger } from '../../base/logger.js';
import { makeDurableFolders } from '../../disk/make-folders.js';
import { ReceivedDatabase } from '../../disk/received-database.js';
import type { DatabaseIntake, Identity } from '../../disk/storage.js';
import { freeBytesOf } from '../../disk/values/held-files.js';
import type { Serve } from '../../http/exchange.js';
import type { RepairDirectory } from '../../member/repair/directory.js';
import { Rebuild } from '../../member/repair/rebuild.js';
import { snapFolderIn } from '../../member/repair/replacement.js';
import type { PeerEvents } from '../../net/peers/peer-setup.js';
import type { PeerTransport } from '../../net/peers/transport.js';
import type { Ports } from '../ports.js';
import { reportingIntake } from './repair-intake.js';

export interface RebuildingParts {
  readonly directory: RepairDirectory;
  readonly identity: Identity;
  readonly ports: Ports;
  readonly log: Logger;
  readonly counters: DiskCounters;
  readonly times: { readonly heartbeatMs: number; readonly electionMs: number };
  readonly isBackground: boolean;
  /** Answers what the transport does not. */
  readonly peerPort: Serve;
  readonly signal: AbortSignal;
  transport(identity: Identity, events: PeerEvents): PeerTransport;
}

/** Resolves when the files are replaced or `signal` is aborted, or to the reason why the member cannot be repaired. */
export async function rebuild(parts: RebuildingParts): Promise<string | undefined> {
  const { directory, ports, log, times, peerPort, signal } = parts;
  let running: Rebuild | undefined;
  const peers = parts.transport(parts.identity, {
    received: (message) => running?.received(message),
    unreachable() {},
    removedByPeer: () => running?.removedByPeer(),
    receiveDatabase: (index) => reportingIntake(countedIntake(directory, index, parts.counters), directory),
    isRemoved: () => false,
  });
  const ticker = setInterval(() => running?.tick(), times.heartbeatMs);
  if (parts.isBackground) ticker.unref();
  let stop = () => {};
  try {
    return await new Promise<string | undefined>((done) => {
      stop = () => done(undefined);
      if (signal.aborted) return stop();
      signal.addEventListener('abort', stop);
      const { memberFolder, logFolder } = directory.options;
      const freeBytes = () => Math.min(freeBytesOf(memberFolder), freeBytesOf(logFolder));
      running = new Rebuild({ directory, peers, log, electionMs: times.electionMs, freeBytes, done });
      ports.servePeers((exchange) => peers.serve(exchange) ?? peerPort(exchange));
      running.tick();
    });
  } finally {
    signal.removeEventListener('abort', stop);
    running?.stop();
    clearInterval(ticker);
    ports.servePeers(peerPort);
    peers.stop();
  }
}

function countedIntake({ options, progress }: RepairDirectory, index: number, counters: DiskCounters): DatabaseIntake {
  makeDurableFolders(snapFolderIn(options));
  const intake = new ReceivedDatabase(snapFolderIn(options), index, counters);
  let receivedBytes = 0;
  return {
    write(piece, written) {
      receivedBytes += piece.length;
      progress.update({ receivedBytes });
      intake.write(piece, written);
    },
    finish(kept) {
      // The damaged files stay in place unless the new values have room beside them.
      const free = freeBytesOf(snapFolderIn(options));
      if (free >= receivedBytes) return intake.finish(kept);
      intake.abort();
      kept(
        `no space left on device: the new values need ${printBytes(receivedBytes)}, but ${printBytes(free)} are free`,
      );
    },
    abort: () => intake.abort(),
  };
}
