/** The settings that can change while a member runs: how each is read from an operator's text, and printed again. */
import { type Level, levelOf } from '../../base/logger.js';
import { type Parsed, parseDurationMs, parsed, parseFailure, quote, shortDuration } from '../../base/text/go-text.js';
import { isClientName, isLiveFlag, type LiveFlag, liveFlags, retentionSetting } from '../../diagnosis/settings.js';
import type { AutoCompaction } from '../../mvcc/auto-compaction.js';
import { parseRetention, retentionFlag } from '../../mvcc/retention.js';
import { canonicalAddress, type Rule, temporaryRule } from '../../quotas/rules.js';

export interface SettingValues {
  /** Undefined if the program around the member decides what is logged. */
  readonly logLevel: Level | undefined;
  readonly autoCompaction: AutoCompaction | undefined;
  readonly warningApplyMs: number;
  readonly warningUnaryMs: number;
}

/** A new value for one flag, or a limit for one client. */
export interface Change {
  readonly name: string;
  readonly values?: Partial<SettingValues>;
  readonly rule?: Rule;
}

interface FlagFormat {
  parse(text: string, compactionMode: string): Parsed<Partial<SettingValues>>;
  print(values: SettingValues): string;
}

const thresholdFormat = (field: 'warningApplyMs' | 'warningUnaryMs'): FlagFormat => ({
  parse(text) {
    const ms = parseDurationMs(text) ?? 0;
    return ms > 0 ? parsed({ [field]: ms }) : parseFailure('expected a duration above 0, such as 20ms');
  },
  print: (values) => shortDuration(values[field]),
});

export const flagFormats: Readonly<Record<LiveFlag, FlagFormat>> = {
  'log-level': {
    parse(text) {
      const logLevel = levelOf(text);
      return logLevel ? parsed({ logLevel }) : parseFailure('expected debug, info, warn, error, panic or fatal');
    },
    print: ({ logLevel = '' }) => logLevel,
  },
  // Stricter than the flag, which reads an empty or negative value as 0, and a duration as billions of revisions.
  [retentionSetting]: {
    parse(text, mode) {
      const retention = parseRetention(mode, text);
      const isValid = mode === 'revision' ? /^\d{1,15}$/.test(text) : /^\d{1,6}$|^\d.*[hms]$/.test(text);
      if (retention.ok && isValid) return parsed({ autoCompaction: retention.value });
      const expected =
        mode === 'revision' ? 'a number of revisions, as the mode is revision' : 'a duration such as 30m';
      return parseFailure(`expected ${expected}, or 0 to keep all history`);
    },
    print: ({ autoCompaction }) => retentionFlag(autoCompaction),
  },
  'warning-apply-duration': thresholdFormat('warningApplyMs'),
  'warning-unary-request-duration': thresholdFormat('warningUnaryMs'),
};

/** Checks the name of a flag or a client, and returns the one under which its change is kept. */
export function parseSettingName(name: string): Parsed<string> {
  if (isLiveFlag(name)) return parsed(name);
  if (!isClientName(name))
    return parseFailure(
      `${quote(name)} cannot be changed while a member runs. These can: ${liveFlags.join(', ')}, ` +
        'and the limit of a client such as user:NAME or ip:ADDRESS',
    );
  const client = name.slice(name.indexOf(':') + 1);
  // Without authentication, the rules for users go by the common name of the certificate.
  if (!name.startsWith('ip:')) return parsed(`user:${client}`);
  const address = canonicalAddress(client);
  if (address !== undefined) return parsed(`ip:${address}`);
  return parseFailure(`${quote(name)}: expected one IP address without a port, such as ip:10.0.0.7`);
}

/** Parses `NAME=VALUE`. A client's value is its requests per second. */
export function parseChange(assignment: string, compactionMode: string): Parsed<Change> {
  // A user's name may contain an equals sign, but no value does.
  const [, given, text] = /^(.*)=(.*)$/s.exec(assignment) ?? [];
  if (given === undefined || text === undefined) return parseFailure(`expected NAME=VALUE, not ${quote(assignment)}`);
  const checked = parseSettingName(given);
  if (!checked.ok) return checked;
  const name = checked.value;
  const invalid = (why: string) => parseFailure(`${quote(assignment)}: ${why}`);
  if (isLiveFlag(name)) {
    const values = flagFormats[name].parse(text, compactionMode);
    return values.ok ? parsed({ name, values: values.value }) : invalid(values.why);
  }
  const rule = temporaryRule(name.startsWith('ip:') ? 'address' : 'user', name.slice(name.indexOf(':') + 1), text);
  return rule.ok ? parsed({ name, rule: rule.value }) : invalid(rule.why);
}
