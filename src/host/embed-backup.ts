/** Checks the option `backup` of `startMember`. */
import { type BackupOptions, backupFaults, type S3Options } from '../backup/options.js';

type Check = (value: unknown) => string | undefined;

interface Checks {
  readonly text: Check;
  readonly milliseconds: Check;
  readonly settings: (value: unknown, checks: Readonly<Record<string, Check>>) => string | undefined;
}

export function backupFault(value: unknown, { text, milliseconds, settings }: Checks): string | undefined {
  const s3: Readonly<Record<keyof S3Options, Check>> = {
    endpoint: text,
    region: text,
    addressingStyle: text,
    caFile: text,
    credentialsFile: text,
  };
  const all: Readonly<Record<keyof BackupOptions, Check>> = {
    to: text,
    intervalMs: milliseconds,
    snapshotIntervalMs: milliseconds,
    retentionMs: milliseconds,
    verifyIntervalMs: milliseconds,
    encryptionKeyFile: text,
    s3: (given) => settings(given, s3),
  };
  const fault = settings(value, all);
  if (fault !== undefined) return fault;
  const options = value as Partial<BackupOptions>;
  const [first] = backupFaults({ ...options, to: options.to ?? '' });
  return first?.join(': ');
}
