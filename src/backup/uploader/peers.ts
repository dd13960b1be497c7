/** Uses the peers' status to decide which member should be the uploader, and which settings are safe to apply. */
import type { PeerStatus, PeerSurvey, UploaderSettings } from '../member/source.js';
import type { Status } from './status.js';

/** How many polls to wait for a peer's chain to appear in our location. NFS may hide a new folder for a minute. */
const invisiblePollsMax = 60;
/** How long an unresponsive member's last known settings stay valid. */
const settingsTtlMs = 3_600_000;

export class Peers {
  all: readonly PeerStatus[] = [];
  readonly #settings: UploaderSettings;
  readonly #status: Status;
  #recordsTimes = false;
  /** How many times each member's chain was not found in our location. Each member may have its own folder. */
  readonly #misses = new Map<string, number>();
  readonly #peerSettings = new Map<
    string,
    { readonly keyId: string; readonly retentionMs: number; readonly receivedMs: number }
  >();

  constructor(settings: UploaderSettings, status: Status) {
    this.#settings = settings;
    this.#status = status;
  }

  update({ peers, recordsTimes }: PeerSurvey, visible: readonly string[], receivedMs: number): void {
    this.all = peers.toSorted((a, b) => compareIds(a.id, b.id));
    this.#recordsTimes = recordsTimes;
    for (const [id, known] of this.#peerSettings)
      if (receivedMs - known.receivedMs > settingsTtlMs) this.#peerSettings.delete(id);
    for (const { id, chain, isWorking, settings } of peers) {
      this.#peerSettings.set(id, { ...settings, receivedMs });
      if (!isWorking || chain === '') continue;
      const misses = visible.includes(chain) ? 0 : (this.#misses.get(id) ?? 0) + 1;
      this.#misses.set(id, misses);
      if (misses === invisiblePollsMax + 1)
        this.#status.log(
          'warn',
          'another member backs up to a location that this one does not share, so each keeps its own backup',
          { place: this.#settings.place, 'remote-member-id': id },
        );
    }
  }

  /**
   * Peers that are uploading or about to. Excludes those known to use another location, and those uploading to a chain
   * that this member found broken, so that they cannot prevent a new chain.
   */
  get working(): PeerStatus[] {
    const broken = this.#status.broken?.chain;
    return this.all.filter(
      ({ id, chain, isWorking, isActive }) => isWorking && this.#mayShare(id) && !(isActive && chain === broken),
    );
  }

  sharesLocation({ id, chain }: PeerStatus): boolean {
    return chain !== '' && this.#misses.get(id) === 0;
  }

  /** Peers that use the same backup as this member. While our chain is unknown, includes any idle peer with a chain. */
  get sharing(): PeerStatus[] {
    const own = this.#status.report.chain;
    return this.all.filter(
      (peer) => this.sharesLocation(peer) || (peer.chain !== '' && (own === '' ? !peer.isWorking : peer.chain === own)),
    );
  }

  /** The number of members ahead of this one in the takeover order. */
  get rank(): number {
    return this.all.filter((peer) => this.precedes(peer)).length;
  }

  /** Whether a peer has priority as the uploader. Having a key ranks first, then recording times, then the lowest ID. */
  precedes({ id, settings, recordsTimes }: PeerStatus): boolean {
    const { keyId, memberId } = this.#settings;
    if ((settings.keyId === '') !== (keyId === '')) return keyId === '';
    if (recordsTimes !== this.#recordsTimes) return recordsTimes;
    return compareIds(id, memberId) < 0;
  }

  /** Whether to take over from `peer`, because it writes plaintext or leaves gaps and this member would not. */
  shouldReplace(peer: PeerStatus): boolean {
    const leavesGaps = !peer.recordsTimes && this.#recordsTimes && peer.settings.keyId === this.#settings.keyId;
    return peer.isActive && (leavesGaps || this.lacksKey(peer));
  }

  lacksKey({ settings }: PeerStatus): boolean {
    return settings.keyId === '' && this.#settings.keyId !== '';
  }

  /** Returns an error if this member's encryption key rules out a new chain. `previousKeyId` is the backup's key. */
  checkKey(previousKeyId: string): string | undefined {
    const { keyId, allowUnencrypted } = this.#settings;
    const othersEncrypt = [...this.#peerSettings].some(([id, known]) => known.keyId !== '' && this.#mayShare(id));
    if (keyId === '' && !allowUnencrypted && (previousKeyId !== '' || othersEncrypt))
      return 'the backup is encrypted, but this member has no key: set --backup-encryption-key-file, or --backup-allow-unencrypted to continue without encryption';
    if (previousKeyId === '' || previousKeyId === keyId) return undefined;
    const holder = this.all.find(({ id, settings }) => settings.keyId === previousKeyId && this.#mayShare(id));
    return (
      holder &&
      `the backup uses a different key from this member, and keeps using it until member ${holder.id} has the same --backup-encryption-key-file`
    );
  }

  /** The longest retention of any member, so that one misconfigured member cannot delete backups. */
  get retentionMs(): number {
    const others = [...this.#peerSettings].flatMap(([id, known]) => (this.#mayShare(id) ? [known] : []));
    return Math.max(...[this.#settings.schedule, ...others].map(({ retentionMs }) => retentionMs || Infinity));
  }

  #mayShare(id: string): boolean {
    return (this.#misses.get(id) ?? 0) <= invisiblePollsMax;
  }
}

/** Compares hexadecimal IDs numerically. */
const compareIds = (a: string, b: string): number => a.length - b.length || Number(a > b) - Number(a < b);
