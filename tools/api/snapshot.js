// @ts-check
/** The files in `api/`, which list everything that a release has offered. A line is `owner: member member`. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.js';

/** @typedef {Map<string, Set<string>>} Surface The members of each owner, such as the flags of a command. */
/** @typedef {(owner: string) => { has(member: string): boolean } | undefined} Lookup */

/** @param {string} name */
const fileOf = (name) => join(root, 'api', `${name}.txt`);

/**
 * @param {string} name
 * @returns {Surface}
 */
export function readSnapshot(name) {
  const lines = readFileSync(fileOf(name), 'utf8').split(/\r?\n/);
  return new Map(
    lines
      .filter((line) => line !== '')
      .map((line) => {
        const [, owner, members = ''] = /^(.+?):(?: (.*))?$/.exec(line) ?? [];
        if (owner === undefined) throw new Error(`api/${name}.txt: a line must be "owner: members", not "${line}"`);
        return [owner, new Set(members.split(' ').filter((member) => member !== ''))];
      }),
  );
}

/**
 * Adds to a snapshot, and never removes from it.
 *
 * @param {string} name
 * @param {Surface} surface
 * @returns {string[]} What was new.
 */
export function addToSnapshot(name, surface) {
  const snapshot = existsSync(fileOf(name)) ? readSnapshot(name) : new Map();
  const added = missing(surface, (owner) => snapshot.get(owner));
  for (const [owner, members] of surface) snapshot.set(owner, new Set([...(snapshot.get(owner) ?? []), ...members]));
  const lines = [...snapshot.keys()].sort().map((owner) => [`${owner}:`, ...[...snapshot.get(owner)].sort()].join(' '));
  writeFileSync(fileOf(name), `${lines.join('\n')}\n`);
  return added;
}

/**
 * @param {Surface} wanted
 * @param {Lookup} lookup
 * @returns {string[]} The owners and members of `wanted` that `lookup` does not find.
 */
export function missing(wanted, lookup) {
  return [...wanted].flatMap(([owner, members]) => {
    const found = lookup(owner);
    if (found === undefined) return [owner];
    return [...members].filter((member) => !found.has(member)).map((member) => `${owner}: ${member}`);
  });
}
