/** Continuous backup options, which are specific to Quorate. See docs/how-to/backups.md. */
import {
  addressingStyles,
  defaultCompressAboveBytes,
  defaultPartBytes,
  defaultSchedule,
} from '../../../backup/options.js';
import { option } from './option.js';
import { boolean, enumOf, text, uint, unitDuration } from './value-types.js';

export const backup = {
  backupTo: option('backup-to', '', text, 'Back up the cluster continuously to this folder or to s3://BUCKET/PREFIX.'),
  backupIntervalMs: option('backup-interval', defaultSchedule.intervalMs, unitDuration, 'How often changes are saved.'),
  backupSnapshotIntervalMs: option(
    'backup-snapshot-interval',
    defaultSchedule.snapshotIntervalMs,
    unitDuration,
    'How often a full snapshot is saved.',
  ),
  backupRetentionMs: option(
    'backup-retention',
    defaultSchedule.retentionMs,
    unitDuration,
    'How far back a restore can go. 0 keeps everything.',
  ),
  backupVerifyIntervalMs: option(
    'backup-verify-interval',
    defaultSchedule.verifyIntervalMs,
    unitDuration,
    'How often to verify the backup by restoring it and comparing it with the cluster. 0 disables verification.',
  ),
  backupEncryptionKeyFile: option(
    'backup-encryption-key-file',
    '',
    text,
    'Encrypt the backup with the secret in this file. The secret must be at least 32 characters long.',
  ),
  backupAllowUnencrypted: option(
    'backup-allow-unencrypted',
    false,
    boolean,
    'Allow a previously encrypted backup to continue without encryption.',
  ),
  backupCompressAboveBytes: option(
    'backup-compress-above',
    defaultCompressAboveBytes,
    uint,
    'Gzip snapshots larger than this many bytes. 0 disables compression.',
  ),
  backupS3Endpoint: option(
    'backup-s3-endpoint',
    '',
    text,
    'URL of an S3 store other than AWS. Default: AWS_ENDPOINT_URL.',
  ),
  backupS3Region: option('backup-s3-region', '', text, 'Region of the bucket. Default: AWS_REGION.'),
  backupS3AddressingStyle: option(
    'backup-s3-addressing-style',
    'auto',
    enumOf(addressingStyles),
    'S3 addressing style: "path", "virtual" (bucket in the host name) or "auto".',
  ),
  backupS3CaFile: option(
    'backup-s3-ca-file',
    '',
    text,
    "CA certificates for verifying the S3 endpoint. Default: AWS_CA_BUNDLE, or the system's.",
  ),
  backupS3CredentialsFile: option(
    'backup-s3-credentials-file',
    '',
    text,
    'File with S3 credentials, in the format of ~/.aws/credentials. You can replace the file while the member runs. ' +
      "By default, credentials come from AWS's environment variables, configuration files or IAM roles.",
  ),
  backupS3Sse: option(
    'backup-s3-sse',
    '',
    text,
    `Server-side encryption: "AES256", "aws:kms" or "aws:kms:dsse". Default: the bucket's.`,
  ),
  backupS3SseKmsKeyId: option(
    'backup-s3-sse-kms-key-id',
    '',
    text,
    'KMS key for server-side encryption. It implies "aws:kms".',
  ),
  backupS3PartBytes: option(
    'backup-s3-part-size',
    defaultPartBytes,
    uint,
    'Part size in bytes for multipart snapshot uploads. One part is held in memory.',
  ),
};
