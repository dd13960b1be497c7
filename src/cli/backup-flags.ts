/** The flags that select a backup and a restore point, shared by `quorateutl` and `quoratectl`. */
import { addressingStyles, type S3Options, sseAlgorithms } from '../backup/options.js';
import type { RestoreChoice, Target } from '../backup/restore/restore-point.js';
import { type Parsed, parsed, parseFailure, quote } from '../base/text/go-text.js';
import { parseTimeMs } from './backup-time.js';
import type { CommandFlag, FlagValues } from './command-tree.js';
import { text } from './flags.js';

export interface BackupSource {
  readonly place: string;
  readonly s3: S3Options;
  /** The path of the encryption key, or empty if none was given. */
  readonly keyFile: string;
}

export const sourceFlags: readonly CommandFlag[] = [
  text('chain', 'Use only chains whose name contains this text, such as a cluster ID'),
  text('encryption-key-file', 'File containing the backup encryption key'),
  text('s3-endpoint', 'URL of an S3 store other than AWS (or AWS_ENDPOINT_URL)'),
  text('s3-region', 'Region of the bucket (or AWS_REGION)'),
  {
    ...text('s3-addressing-style', 'S3 addressing style: auto, path or virtual', 'auto'),
    choices: addressingStyles,
  },
  text('s3-sse', 'Server-side encryption for requests and records that a restore writes, if the bucket demands it'),
  text('s3-sse-kms-key-id', 'KMS key for that encryption'),
  text('s3-ca-file', 'CA certificates for verifying the S3 endpoint (or AWS_CA_BUNDLE)'),
  text(
    's3-credentials-file',
    'File in the format of ~/.aws/credentials (or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY)',
  ),
];

export const pointFlags: readonly CommandFlag[] = [
  text('revision', 'Use the state as of this revision (default: latest)'),
  text(
    'time',
    'Use the state as of this time, such as 2026-03-01T14:30:00Z, "10m ago" or Unix seconds (local time unless a zone is given)',
  ),
];

export function sourceOf(place: string, flags: FlagValues): Parsed<BackupSource> {
  const style = flags.get('s3-addressing-style') ?? '';
  const addressingStyle = addressingStyles.find((each) => each === style);
  if (addressingStyle === undefined)
    return parseFailure(`--s3-addressing-style: ${quote(style)} is not one of ${addressingStyles.join(', ')}`);
  const sse = flags.get('s3-sse') ?? '';
  if (sse !== '' && !sseAlgorithms.some((each) => each === sse))
    return parseFailure(`--s3-sse: ${quote(sse)} is not one of ${sseAlgorithms.join(', ')}`);
  const s3 = {
    endpoint: flags.get('s3-endpoint'),
    region: flags.get('s3-region'),
    addressingStyle,
    sse,
    sseKmsKeyId: flags.get('s3-sse-kms-key-id'),
    caFile: flags.get('s3-ca-file'),
    credentialsFile: flags.get('s3-credentials-file'),
  };
  return parsed({ place, s3, keyFile: flags.get('encryption-key-file') ?? '' });
}

/**
 * Parses `--revision` and `--time`, whose names start with `prefix`. An empty value is rejected rather than treated as
 * "latest", because it usually comes from an unset shell variable.
 */
export function parsePointFlags(flags: FlagValues, given: ReadonlySet<string>, prefix = ''): Parsed<RestoreChoice> {
  const [revision, time] = [`${prefix}revision`, `${prefix}time`];
  if (given.has(revision) && given.has(time))
    return parseFailure(`--${revision} and --${time} cannot be used together`);
  const flag = [revision, time].find((name) => given.has(name));
  const chain = flags.get('chain');
  if (flag === undefined) return parsed({ target: { kind: 'latest' }, chain });
  const value = flags.get(flag)?.trim() ?? '';
  const target = flag === revision ? parseRevision(value) : parseTime(value, Date.now());
  return target.ok ? parsed({ target: target.value, chain }) : parseFailure(`--${flag}: ${target.why}`);
}

function parseRevision(value: string): Parsed<Target> {
  const revision = /^\d+$/.test(value) ? Number(value) : 0;
  if (revision >= 1 && Number.isSafeInteger(revision)) return parsed({ kind: 'revision', revision });
  return parseFailure(`${quote(value)} is not a revision`);
}

export function parseTime(value: string, nowMs: number): Parsed<Target> {
  const time = parseTimeMs(value, nowMs);
  return time.ok ? parsed({ kind: 'time', timeMs: time.value }) : time;
}
