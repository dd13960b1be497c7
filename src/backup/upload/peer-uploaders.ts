/** Finds the other member that backs up to the same place as this one. Members may each have a folder of their own. */
import type { PeerStatus } from '../member/source.js';
import type { UploadParts } from './parts.js';

/** On NFS, a folder that another machine has created may be invisible for a minute. */
const invisiblePollsMax = 60;

export interface PeerUploader {
  readonly peer: PeerStatus;
  /** False while it is not certain that its chain is in this member's place. */
  readonly isShared: boolean;
}

export class PeerUploaders {
  readonly #parts: UploadParts;
  /** For the chain of each peer: how often it was looked for in vain, or 0 once it was found. */
  readonly #looked = new Map<string, { readonly chain: string; readonly misses: number }>();

  constructor(parts: UploadParts) {
    this.#parts = parts;
  }

  /** The working member with the lowest id, unless it is known to use another place. */
  async among(peers: readonly PeerStatus[], ownChain: string): Promise<PeerUploader | undefined> {
    for (const peer of peers.filter(({ isWorking }) => isWorking).sort((a, b) => compareIds(a.id, b.id))) {
      if (peer.chain === '') return { peer, isShared: false };
      const misses = peer.chain === ownChain ? 0 : await this.#look(peer);
      if (misses <= invisiblePollsMax) return { peer, isShared: misses === 0 };
    }
    return undefined;
  }

  async #look({ id, chain }: PeerStatus): Promise<number> {
    const { repository, reporter } = this.#parts;
    const before = this.#looked.get(id);
    if (before?.chain === chain && before.misses === 0) return 0;
    const misses = (await repository.info(chain)) === undefined ? (before?.misses ?? 0) + 1 : 0;
    this.#looked.set(id, { chain, misses });
    if (misses === invisiblePollsMax + 1) {
      const fields = { place: repository.store.name, 'remote-member-id': id };
      reporter.log(
        'warn',
        'another member backs up to a place that this one does not share, so each keeps a backup of its own',
        fields,
      );
    }
    return misses;
  }
}

/** Compares ids in hex. */
export const compareIds = (a: string, b: string): number => a.length - b.length || Number(a > b) - Number(a < b);
