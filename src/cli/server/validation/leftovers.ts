/**
 * Rejects the leftovers of an environment file in every path that a member creates. It would otherwise serve an empty
 * cluster beside its data, or write backups and logs where nobody looks for them.
 */
import { quote } from '../../../base/text/go-text.js';
import { leftoverIn } from '../../../base/text/leftovers.js';
import { anyOption, type Config, type OptionName } from '../options.js';
import type { Note } from './note.js';

/** Lists a directory. Returns nothing if it is missing or unreadable. */
export type ListDirectory = (path: string) => readonly string[];

type CreatedPath = readonly [option: OptionName, value: string, holdsData: () => boolean];

function createdPaths(config: Config, list: ListDirectory): readonly CreatedPath[] {
  const { dataDir, walDir, backupTo, name, auditLogPath, logOutputs } = config;
  const fileAt = (option: OptionName, path: string): CreatedPath => {
    const start = path.search(/[^\\/]*$/);
    return [option, path, () => list(path.slice(0, start) || '.').includes(path.slice(start))];
  };
  return [
    [
      dataDir === '' ? 'name' : 'dataDir',
      dataDir || name,
      () => list(dataDir || `${name}.etcd`).some((each) => /^(member|proxy)$/.test(each)),
    ],
    ['walDir', walDir, () => list(walDir).some((each) => each.endsWith('.wal'))],
    // A bucket cannot be listed here. Its backups stay readable after the value is corrected.
    ['backupTo', backupTo, () => !backupTo.startsWith('s3://') && list(backupTo).length > 0],
    fileAt('auditLogPath', auditLogPath),
    ...logOutputs.map((path) => fileAt('logOutputs', path)),
  ];
}

/** Returns an error for each such path. One that already holds data gets only a warning, because it must open. */
export function leftoverErrors(
  config: Config,
  origins: ReadonlyMap<OptionName, string>,
  list: ListDirectory,
  notes: Note[],
): string[] {
  return createdPaths(config, list).flatMap(([option, value, holdsData]) => {
    const leftover = leftoverIn(value);
    if (leftover === undefined) return [];
    const origin = origins.get(option) ?? '';
    const flag = `--${anyOption(option).flag}`;
    const problem = `${flag} ${quote(value)}${origin === flag ? '' : ` from ${origin}`} contains ${leftover}`;
    if (!holdsData()) return [`${problem}, so it would name a new, empty location: correct the value`];
    notes.push({ level: 'warn', msg: 'a path has a suspicious name', fields: { problem } });
    return [];
  });
}
