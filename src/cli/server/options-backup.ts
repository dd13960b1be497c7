/** The options of continuous backups. See docs/how-to/backups.md. etcd has none of them. */
import { addressingStyles, defaultSchedule } from '../../backup/options.js';
import { option } from './option.js';
import { ownDuration, text, wordOf } from './value-types.js';

export const backup = {
  backupTo: option('backup-to', '', text, 'Back up the cluster continuously to this folder or to s3://BUCKET/PREFIX.'),
  backupIntervalMs: option('backup-interval', defaultSchedule.intervalMs, ownDuration, 'How often changes are saved.'),
  backupSnapshotIntervalMs: option(
    'backup-snapshot-interval',
    defaultSchedule.snapshotIntervalMs,
    ownDuration,
    'How often a full snapshot is saved.',
  ),
  backupRetentionMs: option(
    'backup-retention',
    defaultSchedule.retentionMs,
    ownDuration,
    'How far back a restore can go. 0 keeps everything.',
  ),
  backupVerifyIntervalMs: option(
    'backup-verify-interval',
    defaultSchedule.verifyIntervalMs,
    ownDuration,
    'How often the backup is restored as a test and compared with the cluster. 0 turns that off.',
  ),
  backupEncryptionKeyFile: option(
    'backup-encryption-key-file',
    '',
    text,
    'Encrypt the backup with the secret in this file, which has at least 32 characters.',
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
    wordOf(addressingStyles),
    'Where requests name the bucket: "path", "virtual" for the host name, or "auto".',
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
    "File in the format of ~/.aws/credentials, which may be replaced at any time. Default: AWS's variables and files.",
  ),
};
