/** What the core knows about the disks under a member. `disk/space/` implements it. */
import type { Fields } from '../logger.js';

export interface DiskSpace {
  /** Log fields that describe the disk that is too full for more data. Undefined while there is enough space. */
  readonly shortage: Fields | undefined;
  /** The space that is left before a shortage, as a multiple of the space reserved for updates. */
  readonly headroom: number;
  /** The free space, excluding the space reserved for updates. */
  readonly growthBytes: number;
  /** Whether the file system has rejected a write, so that the member is using its reserve. */
  readonly isExhausted: boolean;
  /** While true, the disk margin counts as free: there is no `shortage`, and every request is admitted. */
  mayUseReserve: boolean;
  /** Whether the member waits for space: the reserve is used up, or the leader's snapshot does not fit. */
  readonly isWaiting: boolean;
  /** A directory on the disk where the member waits for space. */
  readonly fullestPath: string;
  /** Whether old WAL segments must be purged, which requires a newer snapshot. */
  readonly wantsSnapshot: boolean;
  /** How much the log may grow during the installation of the last received snapshot. */
  readonly logBytesDuringInstall: number;
  /** Whether there is space for a request that adds `bytes`. If so, they count as used until they are written. */
  admits(bytes: number): boolean;
  /** Makes writes fail on a full disk instead of waiting, so that the member can stop. */
  stopWaiting(): void;
}
