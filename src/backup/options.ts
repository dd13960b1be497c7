/** Backup options and their validation. A member without backups loads only this file and the location checks. */
import { printDuration, quote } from '../base/text/go-text.js';
import { parseLocation, validateEndpoint } from './store/location.js';

export const addressingStyles = ['auto', 'path', 'virtual'] as const;
export const sseAlgorithms = ['AES256', 'aws:kms', 'aws:kms:dsse'] as const;
export const defaultPartBytes = 8 << 20;
export const defaultCompressAboveBytes = 64 << 20;

/** Missing or empty settings fall back to the AWS environment variables and configuration files. */
export interface S3Options {
  /** The URL of a store other than AWS, such as `https://s3.example.com:9000`. */
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  /** Whether the bucket is in the path or in the host name. `auto` uses the host name only for AWS. */
  readonly addressingStyle?: (typeof addressingStyles)[number] | undefined;
  /** The CA bundle for verifying the store's certificate. */
  readonly caFile?: string | undefined;
  /** A file in the format of `~/.aws/credentials`. It is read for each request. */
  readonly credentialsFile?: string | undefined;
  /** Server-side encryption: `AES256`, `aws:kms` or `aws:kms:dsse`. Default: the bucket's. */
  readonly sse?: string | undefined;
  /** The KMS key for server-side encryption. It implies `aws:kms`. */
  readonly sseKmsKeyId?: string | undefined;
  /** The part size for multipart snapshot uploads. One part is held in memory. Default: 8 MiB. */
  readonly partBytes?: number | undefined;
}

export interface BackupOptions {
  /** A folder, or `s3://BUCKET/PREFIX`. */
  readonly to: string;
  /** How often changes are saved. Default: 2 seconds. */
  readonly intervalMs?: number | undefined;
  /** How often a full snapshot is saved. Default: 6 hours. */
  readonly snapshotIntervalMs?: number | undefined;
  /** How far back a restore can go. 0 keeps everything. Default: 72 hours. */
  readonly retentionMs?: number | undefined;
  /** How often the backup is restored and compared with the cluster. 0 means never. Default: 24 hours. */
  readonly verifyIntervalMs?: number | undefined;
  /** A file containing the encryption secret, which must be at least 32 characters long. */
  readonly encryptionKeyFile?: string | undefined;
  /** Allows a previously encrypted backup to continue without a key. */
  readonly allowUnencrypted?: boolean | undefined;
  /** Snapshots larger than this are compressed with gzip. 0 disables compression. Default: 64 MiB. */
  readonly compressAboveBytes?: number | undefined;
  readonly s3?: S3Options | undefined;
}

const hourMs = 3_600_000;

export const defaultSchedule = {
  intervalMs: 2000,
  snapshotIntervalMs: 6 * hourMs,
  retentionMs: 72 * hourMs,
  verifyIntervalMs: 24 * hourMs,
};
export type Schedule = Readonly<typeof defaultSchedule>;

export const scheduleOf = (options: BackupOptions): Schedule => ({
  intervalMs: options.intervalMs ?? defaultSchedule.intervalMs,
  snapshotIntervalMs: options.snapshotIntervalMs ?? defaultSchedule.snapshotIntervalMs,
  retentionMs: options.retentionMs ?? defaultSchedule.retentionMs,
  verifyIntervalMs: options.verifyIntervalMs ?? defaultSchedule.verifyIntervalMs,
});

export type BackupOptionName =
  keyof Schedule | 'to' | `s3.${'endpoint' | 'addressingStyle' | 'sse' | 'sseKmsKeyId' | 'partBytes'}`;

/** Yields each invalid option, and what is wrong with it. No file is read. */
export function* validateBackupOptions(options: BackupOptions): Generator<readonly [BackupOptionName, string]> {
  const location = parseLocation(options.to);
  if (!location.ok) yield ['to', location.why];
  const schedule = scheduleOf(options);
  const mustBe = (name: keyof Schedule, what: string) =>
    [name, `it must be ${what}, not ${printDuration(schedule[name])}`] as const;
  if (schedule.intervalMs < 50 || schedule.intervalMs > hourMs) yield mustBe('intervalMs', 'between 50ms and 1h');
  if (schedule.snapshotIntervalMs < 1000) yield mustBe('snapshotIntervalMs', 'at least 1s');
  for (const name of ['retentionMs', 'verifyIntervalMs'] as const)
    if (schedule[name] !== 0 && schedule[name] < 1000) yield mustBe(name, '0 or at least 1s');
  const { endpoint, addressingStyle = 'auto', sse, sseKmsKeyId, partBytes = defaultPartBytes } = options.s3 ?? {};
  const problem = endpoint ? validateEndpoint(endpoint) : undefined;
  if (problem !== undefined) yield ['s3.endpoint', problem];
  if (!addressingStyles.includes(addressingStyle))
    yield ['s3.addressingStyle', `${quote(addressingStyle)} is not one of ${addressingStyles.join(', ')}`];
  if (sse && !sseAlgorithms.some((each) => each === sse))
    yield ['s3.sse', `${quote(sse)} is not one of ${sseAlgorithms.join(', ')}`];
  if (sseKmsKeyId && sse === 'AES256') yield ['s3.sseKmsKeyId', 'AES256 takes no KMS key'];
  if (sseKmsKeyId && !/^[!-~]+$/.test(sseKmsKeyId))
    yield ['s3.sseKmsKeyId', `${quote(sseKmsKeyId)} is not the ID, alias or ARN of a key`];
  if (!Number.isInteger(partBytes) || partBytes < 5 << 20 || partBytes > 1 << 30)
    yield ['s3.partBytes', `it must be between ${5 << 20} (5 MiB) and ${1 << 30} (1 GiB), not ${partBytes}`];
}
