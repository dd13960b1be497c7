/**
 * Finds the installation that a release executable runs from.
 *
 * Installers written for etcd copy the executable without its `lib` folder. Such a copy falls back to the same release,
 * unpacked in `/opt`. The user did not choose that folder, so it is trusted only if root alone can modify it.
 */
import { existsSync, lstatSync, readdirSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { productVersion } from '../../base/version.js';

/** On success, `executable` is a path that has the `lib` folder next to it. */
export type Installation = { ok: true; executable: string } | { ok: false; error: string };

const archiveParent = '/opt';
const archiveName = `quorate-${productVersion}-linux-${process.arch === 'x64' ? 'amd64' : process.arch}`;
const writableByOthers = 0o022;

export function findInstallation(executable: string): Installation {
  if (hasLib(dirname(executable))) return { ok: true, executable };
  // The RPM installs the executable in a subfolder, for its SELinux label, and puts a symlink next to `lib`.
  const link = join(dirname(dirname(executable)), 'quorate');
  if (hasLib(dirname(link)) && existsSync(link) && realpathSync(link) === executable)
    return { ok: true, executable: link };
  if (!hasLib(join(archiveParent, archiveName))) {
    const lib = join(dirname(executable), 'lib');
    const remedy = `To run a copy of the program, unpack ${archiveName}.tar.gz into ${archiveParent} as root.`;
    return { ok: false, error: `${executable} needs the folder ${lib}, which is missing or incomplete.\n${remedy}` };
  }
  // On some systems, /opt is a link to /var/opt.
  const folder = join(realpathSync(archiveParent), archiveName);
  const original = join(folder, 'quorate');
  const unsafe = pathsDownTo(original).find(isUnsafe) ?? findUnsafe(join(folder, 'lib'));
  if (unsafe === undefined) return { ok: true, executable: original };
  const rule = `${unsafe} must belong to root, must not be writable by anyone else, and must not be a link`;
  return { ok: false, error: `${executable} will not load its code from ${folder}: ${rule}.` };
}

function hasLib(folder: string): boolean {
  return existsSync(join(folder, 'lib', 'bin', 'quorate.js'));
}

/** Returns `path` and its ancestors, root first, so that an entry cannot be replaced after it is checked. */
function pathsDownTo(path: string): string[] {
  return dirname(path) === path ? [path] : [...pathsDownTo(dirname(path)), path];
}

/** Whether a non-root user could modify `path`. True for symlinks (mode 0777), and false for a missing file. */
function isUnsafe(path: string): boolean {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  return stats !== undefined && (stats.uid !== 0 || (stats.mode & writableByOthers) !== 0);
}

function findUnsafe(folder: string): string | undefined {
  if (isUnsafe(folder)) return folder;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    const unsafe = entry.isDirectory() ? findUnsafe(path) : [path].find(isUnsafe);
    if (unsafe !== undefined) return unsafe;
  }
  return undefined;
}
