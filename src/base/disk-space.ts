/** What the core knows about the disks under a member. `disk/space/` implements it. */
import type { Fields } from './logger.js';

export interface DiskSpace {
  /** Describes the disk that is too full for more data, for the log. Undefined while there is room. */
  readonly shortage: Fields | undefined;
  /** The space that is left before a shortage, in multiples of the part of it that is kept for updates. */
  readonly headroom: number;
  /** The space that is left before the part that is kept for updates. */
  readonly growthBytes: number;
  /** Whether the file system has refused a write, so that the member lives on its reserve. */
  readonly isExhausted: boolean;
  /** Set while this member may use its margin. There is no `shortage` then, and every request is admitted. */
  mayUseReserve: boolean;
  /** Whether the member waits for space: the reserve is used up, or the leader's snapshot does not fit. */
  readonly isWaiting: boolean;
  /** A folder on the disk that it waits for. */
  readonly fullestPath: string;
  /** Whether old segments of the log have to go, which takes snapshots that come after them. */
  readonly wantsSnapshot: boolean;
  /** How much the log may grow during the installation of the last received snapshot. */
  readonly logBytesDuringInstall: number;
  /** Whether there is room for a request that adds `bytes`. If so, they count as used until they are written. */
  admits(bytes: number): boolean;
  /** From now on, a write that finds no space fails. Otherwise a member could not stop. */
  stopWaiting(): void;
}
