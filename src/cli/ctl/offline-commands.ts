/**
 * Until 3.5, `etcdctl` also had the commands that work on files: `snapshot restore`, `snapshot status` and `defrag
 * --data-dir`. Runbooks still use them, so they are forwarded to `quorateutl`.
 */
import { readFlags } from '../command-flags.js';
import { nameOf } from '../command-help.js';
import { type Command, type CommandFlag, findCommand, flagsOf } from '../command-tree.js';
import { bool, text } from '../flags.js';

const texts = (...names: readonly string[]) => names.map((name) => text(name, ''));

/** The flags of each command in `quorateutl`, whose messages may advise any of them. It checks their values. */
export const offlineFlags: ReadonlyMap<string, readonly CommandFlag[]> = new Map([
  ['defrag', texts('data-dir')],
  ['snapshot status', [bool('skip-hash-check', '')]],
  [
    'snapshot restore',
    [
      ...texts('data-dir', 'wal-dir', 'name', 'initial-cluster', 'initial-cluster-token'),
      ...texts('initial-advertise-peer-urls', 'initial-memory-map-size', 'bump-revision'),
      bool('skip-hash-check', ''),
      bool('mark-compacted', ''),
      bool('without-auth', ''),
    ],
  ],
]);

/** Returns the arguments for `quorateutl`, or undefined for any other command. Connection flags are dropped. */
export function offlineArguments(root: Command, argv: readonly string[]): readonly string[] | undefined {
  const { path, words } = findCommand(root, argv);
  const names = path.slice(1).map(nameOf);
  const own = offlineFlags.get(names.join(' '));
  if (own === undefined) return undefined;
  const read = readFlags(words, [...flagsOf(path), ...own]);
  if (typeof read === 'string' || (names[0] === 'defrag' && !read.values.get('data-dir'))) return undefined;
  const forwarded = [...own.map(({ name }) => name), 'write-out', 'help'].filter((name) => read.given.has(name));
  return [...names, ...forwarded.map((name) => `--${name}=${read.values.get(name)}`), '--', ...read.args];
}
