/**
 * Finds the leftovers of an environment file in the names of directories. Docker's `--env-file` keeps quotes, systemd
 * keeps a comment after a value, a shell keeps the carriage return of a Windows line, and only the shell expands
 * variables. A member would create a directory of that name, and serve an empty cluster beside its data.
 */
import { quote } from '../../../base/text/go-text.js';
import { anyOption, type Config, type OptionName } from '../options.js';
import type { Note } from './note.js';

const leftovers: readonly (readonly [pattern: RegExp, name: string])[] = [
  [/\r/, 'a carriage return'],
  [/[\p{Cc}\u00a0\u200b\u2060\ufeff]/u, 'an invisible character'],
  [/\s[#;]|^#|\s\/\//, 'a comment'],
  [/(^|\/)["'`\u2018\u2019\u201c\u201d]|["'`\u2018\u2019\u201c\u201d]\/*$/, 'a quote'],
  [/^\s|\s\/*$/, 'a space at one end'],
  [/[;,]$|\s\\$|^=|\s(--?[a-z][\w-]*|[A-Z][A-Z_]+)=|\s--[a-z]/, 'part of another setting'],
  [/\$[{(]|(^|\/)\$[A-Za-z_]|^~(\/|$)/, 'a variable or ~ that was not expanded'],
];

/** Says what looks like a leftover in `value`, if anything does. */
export const leftoverIn = (value: string): string | undefined =>
  leftovers.find(([pattern]) => pattern.test(value))?.[1];

/** Lists a directory. Returns nothing if it is missing or unreadable. */
export type ListDirectory = (path: string) => readonly string[];

/** Returns an error for each such directory. One that already holds data gets only a warning, because it must open. */
export function leftoverErrors(
  config: Config,
  origins: ReadonlyMap<OptionName, string>,
  list: ListDirectory,
  notes: Note[],
): string[] {
  const { dataDir, walDir, backupTo, name } = config;
  const memberDir = dataDir || `${name}.etcd`;
  const directories: readonly (readonly [option: OptionName, value: string, holdsData: () => boolean])[] = [
    [
      dataDir === '' ? 'name' : 'dataDir',
      dataDir || name,
      () => list(memberDir).some((each) => /^(member|proxy)$/.test(each)),
    ],
    ['walDir', walDir, () => list(walDir).some((each) => each.endsWith('.wal'))],
    // A bucket cannot be listed here, and another member may have written all backups so far.
    ['backupTo', backupTo, () => backupTo.startsWith('s3://') || list(memberDir).includes('member')],
  ];
  return directories.flatMap(([option, value, holdsData]) => {
    const leftover = leftoverIn(value);
    if (leftover === undefined) return [];
    const origin = origins.get(option) ?? '';
    const flag = `--${anyOption(option).flag}`;
    const problem = `${flag} ${quote(value)}${origin === flag ? '' : ` from ${origin}`} contains ${leftover}`;
    if (!holdsData()) return [`${problem}, so it would name a new, empty directory: correct the value`];
    notes.push({ level: 'warn', msg: 'a directory has a suspicious name', fields: { problem } });
    return [];
  });
}
