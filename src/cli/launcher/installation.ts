/**
 * Finds the installation that a release executable runs from.
 *
 * Installers of etcd copy the executable and leave its `lib` folder behind. Such a copy uses the archive of its own
 * release in `/opt`. The user did not name that folder, so it is used only if nobody but root can change it.
 */
import { existsSync, lstatSync, readdirSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { productVersion } from '../../base/version.js';

/** `executable` has the `lib` folder next to it. */
export type Installation = { ok: true; executable: string } | { ok: false; error: string };

const archiveParent = '/opt';
const archiveName = `quorate-${productVersion}-linux-${process.arch === 'x64' ? 'amd64' : process.arch}`;
const writableByOthers = 0o022;

export function findInstallation(executable: string): Installation {
  if (hasLib(dirname(executable))) return { ok: true, executable };
  // The RPM has the file in a subfolder, where SELinux labels it as a program, and a link to it next to `lib`.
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

/** Parents come first, so that nobody can replace an entry after it has been checked. */
function pathsDownTo(path: string): string[] {
  return dirname(path) === path ? [path] : [...pathsDownTo(dirname(path)), path];
}

/** Links count as unsafe, because Linux gives them the mode 0777. A missing file is safe if its folder is. */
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
