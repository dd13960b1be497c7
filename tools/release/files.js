// @ts-check
/** Files and archives that are the same whoever builds them, and whenever. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { root } from '../run.js';
import { command, ReleaseError } from './commands.js';
import { cacheFolder } from './targets.js';

/** 2000-01-01, for sources without their history. */
const fallbackSeconds = 946_684_800;

/** The time of every file, in seconds: `SOURCE_DATE_EPOCH`, or else that of the last commit. */
export function sourceSeconds() {
  const given = process.env.SOURCE_DATE_EPOCH;
  if (given && !/^\d+$/.test(given)) throw new ReleaseError(`SOURCE_DATE_EPOCH is not a number of seconds: ${given}`);
  if (given) return Number(given);
  const { stdout } = spawnSync('git', ['log', '-1', '--format=%ct'], { cwd: root, encoding: 'utf8' });
  return Number(stdout) || fallbackSeconds;
}

export const sourceDate = () => new Date(sourceSeconds() * 1000);

/** @param {string | Uint8Array} content */
export const sha256 = (content) => createHash('sha256').update(content).digest('hex');

/** @param {string} path */
export const sha256Of = (path) => sha256(readFileSync(path));

/** @param {string} path */
export function emptyFolder(path) {
  rmSync(path, { recursive: true, force: true });
  mkdirSync(path, { recursive: true });
  return path;
}

/**
 * @param {string} path
 * @param {string | Uint8Array} content
 */
export function writeFile(path, content, mode = 0o644) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode });
}

/**
 * @param {string} path
 * @param {string} target
 */
export function writeLink(path, target) {
  mkdirSync(dirname(path), { recursive: true });
  symlinkSync(target, path);
}

/**
 * Copies a file or a folder. Links stay links.
 *
 * @param {string} from
 * @param {string} to
 */
export function copy(from, to) {
  mkdirSync(dirname(to), { recursive: true });
  command('cp', ['--recursive', '--no-dereference', '--no-target-directory', '--reflink=auto', from, to]);
}

/**
 * Undoes the builder's umask: everybody reads, and only the owner writes.
 *
 * @param {string} folder
 */
export function normalizeModes(folder) {
  command('chmod', ['--recursive', 'u=rwX,go=rX,a-s', folder]);
}

/**
 * The regular files below a folder, as sorted relative paths.
 *
 * @param {string} folder
 * @returns {string[]}
 */
export function filesIn(folder) {
  const paths = readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    if (entry.isDirectory()) return filesIn(join(folder, entry.name)).map((path) => `${entry.name}/${path}`);
    return entry.isFile() ? [entry.name] : [];
  });
  return paths.sort();
}

/**
 * Returns a folder of the cache. If it is not there yet, `fill` writes its content first.
 *
 * @param {string} name It must change whenever the content would.
 * @param {(folder: string) => void} fill
 */
export function cached(name, fill) {
  const folder = join(cacheFolder, name);
  if (existsSync(folder)) return folder;
  const unfinished = emptyFolder(`${folder}.part`);
  fill(unfinished);
  renameSync(unfinished, folder);
  return folder;
}

/**
 * @param {string} file
 * @param {string} folder
 * @param {readonly string[]} names What to take from the folder.
 */
export function writeTar(file, folder, names = readdirSync(folder).sort()) {
  const same = ['--format=gnu', '--sort=name', `--mtime=@${sourceSeconds()}`, '--owner=root:0', '--group=root:0'];
  command('tar', ['--create', ...same, '--file', file, '--directory', folder, '--', ...names]);
}

/**
 * Replaces `file` by `file.gz`.
 *
 * @param {string} file
 * @param {number} level
 */
export function compress(file, level) {
  command('gzip', ['--no-name', `-${level}`, file]);
  return `${file}.gz`;
}

/** @param {{ quick: boolean }} options */
export const levelOf = ({ quick }) => (quick ? 1 : 6);

/**
 * Writes a compressed archive that unpacks into one folder.
 *
 * @param {string} file
 * @param {string} folder
 */
export function writeTarball(file, folder, options = { quick: false }) {
  writeTar(`${file}.tar`, dirname(folder), [basename(folder)]);
  renameSync(compress(`${file}.tar`, levelOf(options)), file);
}
