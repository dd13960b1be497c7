/**
 * Reads the shared AWS config and credentials files, and passes their text to the AWS SDK.
 *
 * By default, the SDK reads each file once and only as UTF-8, and silently skips what it cannot read or parse. A
 * skipped line may be the one that names a private store or a role.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '../../base/error-text.js';
import { decodeTextFile } from '../../base/text/text-file.js';
import { codeOf } from '../../disk/platform.js';
import { BackupError } from '../errors.js';
import { awsSdk, normalizeAwsEnv, type Sections } from './aws-sdk.js';

export interface AwsFiles {
  readonly profileName: string;
  /** The sections of both files. The credentials file wins. */
  readonly sections: Sections;
  /** The normalized text of both files, used to detect changed settings. */
  readonly text: string;
  /** Why the configuration file was skipped, if it exists or `AWS_CONFIG_FILE` names it. */
  readonly skipped: string | undefined;
}

interface FileText {
  readonly text: string;
  readonly error?: string;
  /** The file does not exist, or is in another user's home. */
  readonly isAbsent?: boolean;
}

/**
 * Reads both files. `credentialsFile` replaces `~/.aws/credentials` (see also `onlyFile`). `region` overrides the
 * profile's region, which the SDK would otherwise use for STS even if an option or a variable sets another.
 */
export async function readAwsFiles(credentialsFile: string | undefined, region?: string): Promise<AwsFiles> {
  normalizeAwsEnv();
  const { env } = process;
  const { getHomeDir, getProfileName, parseKnownFiles, externalDataInterceptor } = awsSdk().config();
  const expanded = (path: string) => (path.startsWith('~/') ? join(getHomeDir(), path.slice(2)) : path);
  const configPath = expanded(env.AWS_CONFIG_FILE || '~/.aws/config');
  const sharedPath = expanded(env.AWS_SHARED_CREDENTIALS_FILE || '~/.aws/credentials');

  const config = readIni(configPath, 'config');
  if (config.error && !config.isAbsent) throw new BackupError(config.error);
  const keys = readIni(credentialsFile || sharedPath, 'credentials');
  const isSharedNeeded = !env.AWS_ACCESS_KEY_ID && (env.AWS_SHARED_CREDENTIALS_FILE || !keys.isAbsent);
  if (keys.error && (credentialsFile || isSharedNeeded)) throw new BackupError(keys.error);

  const profileName = getProfileName({});
  const own = keys.text + (region === undefined ? '' : `[profile.${profileName}]\nregion=${region}\n`);
  // Pass both texts to the SDK as the config file, because only there does it accept any profile name.
  const text = config.text + own;
  externalDataInterceptor.interceptFile(sharedPath, '');
  if (credentialsFile) externalDataInterceptor.interceptFile(aliasOf(credentialsFile), own);
  for (const path of [configPath, env.AWS_CONFIG_FILE]) if (path) externalDataInterceptor.interceptFile(path, text);
  return {
    profileName,
    sections: await parseKnownFiles({}),
    text,
    skipped: config.error && (env.AWS_CONFIG_FILE || existsSync(configPath)) ? config.error : undefined,
  };
}

/** The name under which the SDK sees `credentialsFile`. Its real path may be that of a shared file. */
const aliasOf = (path: string): string => `only ${path}`;

/** The options that limit the SDK to the credentials file given to `readAwsFiles`. */
export const onlyFile = (path: string) => ({ configFilepath: aliasOf(path) });

export function readIni(path: string, kind: 'config' | 'credentials'): FileText {
  try {
    const saved = decodeTextFile(readFileSync(path));
    return saved.ok
      ? { text: normalizeIni(saved.value, kind) }
      : { text: '', error: `cannot read ${path}: ${saved.why}` };
  } catch (cause) {
    const isAbsent = ['ENOENT', 'ENOTDIR', 'EACCES'].includes(codeOf(cause));
    return { text: '', error: `cannot read ${path}: ${errorText(cause).replace(/.*: /, '')}`, isAbsent };
  }
}

/** Normalizes case, spacing, indentation, colons and quotes to the only syntax that the SDK parses. */
function normalizeIni(text: string, kind: 'config' | 'credentials'): string {
  // Lines before the first section must not join the last section of the other file.
  let strict = '[none]\n';
  let parentIndent = Number.POSITIVE_INFINITY;
  for (const line of text.split(/\r\n?|\n/)) {
    const title = /^\s*\[([^\]]*)\]/.exec(line)?.[1]?.trim();
    const [, indent = '', key, rest = ''] = /^(\s*)([\w-]+)\s*[=:](.*)$/.exec(line) ?? [];
    if (title !== undefined) {
      const [, type = 'profile', name = title] = (kind === 'config' && typedTitle.exec(title)) || [];
      strict += `[${type}.${unquote(name)}]\n`;
      parentIndent = Number.POSITIVE_INFINITY;
    } else if (key !== undefined) {
      const value = normalizeValue(key.toLowerCase(), rest.replace(/\s[#;].*/, '').trim());
      const isNested = indent.length > parentIndent;
      if (!isNested) parentIndent = value === '' ? indent.length : Number.POSITIVE_INFINITY;
      if (!isNested || value !== '') strict += `${isNested ? ' ' : ''}${key.toLowerCase()}=${value}\n`;
    }
  }
  return strict;
}

const typedTitle = /^(profile|services|sso-session)\s+(.*)$/s;

const unquote = (value: string): string => value.replace(/^(["'])([^"']*)\1$/, '$2');

/** Unquotes a value, and lowercases booleans. `credential_process` keeps its quotes for the shell. */
function normalizeValue(key: string, value: string): string {
  if (key === 'credential_process') return value;
  return /^(use|ignore)_/.test(key) ? unquote(value).toLowerCase() : unquote(value);
}
