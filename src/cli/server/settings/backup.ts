/** Converts the `--backup-*` flags to backup options. */
import { type BackupOptionName, validateBackupOptions } from '../../../backup/options.js';
import { checkOutsideOwnFolders } from '../../../backup/store/own-folders.js';
import type { HostBackup } from '../../../host/backups.js';
import { backup } from '../options/backup.js';
import type { Config } from '../options.js';

/** Returns the backup options, or undefined if `--backup-to` is not set. */
export function backupOf(config: Config): HostBackup | undefined {
  if (config.backupTo === '') return undefined;
  return {
    to: config.backupTo,
    walDir: config.walDir,
    intervalMs: config.backupIntervalMs,
    snapshotIntervalMs: config.backupSnapshotIntervalMs,
    retentionMs: config.backupRetentionMs,
    verifyIntervalMs: config.backupVerifyIntervalMs,
    encryptionKeyFile: config.backupEncryptionKeyFile,
    compressAboveBytes: config.backupCompressAboveBytes,
    allowUnencrypted: config.backupAllowUnencrypted,
    s3: {
      endpoint: config.backupS3Endpoint,
      region: config.backupS3Region,
      addressingStyle: config.backupS3AddressingStyle,
      caFile: config.backupS3CaFile,
      credentialsFile: config.backupS3CredentialsFile,
      sse: config.backupS3Sse,
      sseKmsKeyId: config.backupS3SseKmsKeyId,
      partBytes: config.backupS3PartBytes,
    },
  };
}

const optionOf: Readonly<Record<BackupOptionName, { readonly flag: string }>> = {
  to: backup.backupTo,
  intervalMs: backup.backupIntervalMs,
  snapshotIntervalMs: backup.backupSnapshotIntervalMs,
  retentionMs: backup.backupRetentionMs,
  verifyIntervalMs: backup.backupVerifyIntervalMs,
  's3.sse': backup.backupS3Sse,
  's3.sseKmsKeyId': backup.backupS3SseKmsKeyId,
  's3.partBytes': backup.backupS3PartBytes,
  's3.endpoint': backup.backupS3Endpoint,
  's3.addressingStyle': backup.backupS3AddressingStyle,
};

export function* validateBackupFlags(config: Config): Generator<string, undefined> {
  const options = backupOf(config);
  if (options === undefined) return;
  for (const [name, reason] of validateBackupOptions(options)) yield `invalid --${optionOf[name].flag}: ${reason}`;
  const error = checkOutsideOwnFolders(options.to, { ...options, dataDir: config.dataDir || `${config.name}.etcd` });
  if (error !== undefined) yield `invalid --backup-to: ${error}`;
}
