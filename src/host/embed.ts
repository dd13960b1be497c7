/** Runs a member inside a Node program, on disk or in memory. */
/// <reference lib="esnext.disposable" preserve="true" />

import type { EmbedOptions } from './embed-options.js';
import { startEmbedded } from './embedded.js';

export interface EmbeddedMember extends AsyncDisposable {
  /** The first of `clientUrls`. */
  readonly clientUrl: string;
  readonly clientUrls: readonly string[];
  /**
   * Resolves when the member has stopped because it was removed from its cluster. Rejects if its data must not be
   * served, or with the code `ENOSPC` if its disk is full and the other members can do without it.
   */
  readonly left: Promise<void>;
  close(): Promise<void>;
}

/**
 * Starts a member and resolves when it is ready for clients. That requires a quorum, and in a new cluster all members.
 * Rejects with a one-line reason if the member cannot start.
 */
export async function startMember(options: EmbedOptions = {}): Promise<EmbeddedMember> {
  return (await startEmbedded(options)).member;
}
