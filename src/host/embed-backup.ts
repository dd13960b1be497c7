/** Validates the `backup` option of `startMember`. */
import { type BackupOptions, backupFaults, type S3Options } from '../backup/options.js';

type Check = (value: unknown) => string | undefined;

interface Checks {
  readonly text: Check;
  readonly flag: Check;
  readonly number: Check;
  readonly settings: (value: unknown, checks: Readonly<Record<string, Check>>) => string | undefined;
}

export function backupFault(value: unknown, { text, flag, number, settings }: Checks): string | undefined {
  const s3: Readonly<Record<keyof S3Options, Check>> = {
    endpoint: text,
    region: text,
    addressingStyle: text,
    caFile: text,
    credentialsFile: text,
    sse: text,
    sseKmsKeyId: text,
    partBytes: number,
  };
  const all: Readonly<Record<keyof BackupOptions, Check>> = {
    to: text,
    intervalMs: number,
    snapshotIntervalMs: number,
    retentionMs: number,
    verifyIntervalMs: number,
    encryptionKeyFile: text,
    allowUnencrypted: flag,
    compressAboveBytes: number,
    s3: (given) => settings(given, s3),
  };
  const fault = settings(value, all);
  if (fault !== undefined) return fault;
  const options = value as Partial<BackupOptions>;
  const [first] = backupFaults({ ...options, to: options.to ?? '' });
  return first?.join(': ');
}
