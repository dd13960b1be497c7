// @ts-check
/** The releases of Quorate, from their table in `docs/how-to/upgrades.md`. A new row there is tested like the others. */
import { readFileSync } from 'node:fs';

/**
 * @typedef {object} Release
 * @property {string} version Two releases have the version 0.1.0.
 * @property {string} date
 * @property {string} commit The release's programs have names such as `quorate-9825c776`.
 * @property {number} dataFormat The format that it writes.
 * @property {number | undefined} backupFormat Undefined if it has no continuous backups.
 */

const columns = ['release', 'date', 'commit', 'data format', 'backup format'];

/** @type {() => Release[]} Oldest first. */
export const readReleases = () =>
  parseReleases(readFileSync(new URL('../../docs/how-to/upgrades.md', import.meta.url), 'utf8'));

/** @type {(releases: Release[]) => Release[]} Takes them oldest first, so the last release is among the results. */
export const lastOfEachFormat = (releases) =>
  releases.filter((release) => release === releases.findLast(({ dataFormat }) => dataFormat === release.dataFormat));

/**
 * Throws unless it understands every row, because a release that is left out would silently go untested.
 *
 * @param {string} page
 * @returns {Release[]}
 */
export function parseReleases(page) {
  const tables = (page.match(/(?:^\|.*\r?\n?)+/gm) ?? []).map((table) => table.trim().split('\n').map(cellsOf));
  const [, , ...rows] = tables.find(([head = []]) => columns.every((name, i) => head[i] === name)) ?? [];
  if (rows.length === 0) throw new Error(`no table of releases begins with the columns ${columns.join(', ')}`);
  return rows.map(releaseOf).reverse();
}

/** @param {string} line */
function cellsOf(line) {
  const cells = line.split('|').slice(1, -1);
  return cells.map((cell) => cell.trim());
}

/** @type {(cells: string[]) => Release} */
function releaseOf(cells) {
  const row = cells.slice(0, columns.length).join(' ');
  if (!/^\d+\.\d+\.\d+ \d{4}-\d\d-\d\d [\da-f]{7,40} \d+ (\d+|none)$/.test(row))
    throw new Error(`cannot read this row of the table of releases: ${row}`);
  const [version = '', date = '', commit = '', data, backup] = cells;
  const backupFormat = backup === 'none' ? undefined : Number(backup);
  return { version, date, commit, dataFormat: Number(data), backupFormat };
}
