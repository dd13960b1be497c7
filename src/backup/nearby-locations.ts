/** Suggests a parent or child location when the given one contains no backup. */
import { shellWord } from '../base/text/shell-word.js';
import { type Chain, readChains } from './chain.js';
import { BackupError } from './errors.js';
import { clusterOf } from './format/names.js';
import type { ForeignFileListener, Repository } from './repository.js';
import type { ObjectStore } from './store/object-store.js';

/** Limits the search, because the location may be the root of a disk or of a large bucket. */
const foldersMax = 50;
const namesMax = 1000;
const locationsMax = 5;

/** Reads a location's chains. Throws if there are none. */
export async function requireChains(repository: Repository, onForeign?: ForeignFileListener): Promise<Chain[]> {
  const chains = await readChains(repository, onForeign);
  if (chains.length > 0) return chains;
  const { store } = repository;
  const advice = await suggestLocation(store);
  throw new BackupError(`there is no backup in ${store.name}${advice && `. ${advice}`}`);
}

/** Returns a suggestion, or an empty string if there is no backup nearby. */
export async function suggestLocation(store: ObjectStore): Promise<string> {
  const [, parent, name = ''] = /^(.+)[/\\]([^/\\]+)$/.exec(store.name.replace(/[/\\](snapshots|changes)$/, '')) ?? [];
  if (parent !== undefined && clusterOf(name) !== undefined)
    return `That folder belongs to a chain. Use the parent location: ${shellWord(parent)} --chain ${name}`;
  const locations = await locationsBelow(store);
  return locations.length === 0 ? '' : `Try a location inside it: ${locations.map(shellWord).join(', ')}`;
}

async function locationsBelow(store: ObjectStore): Promise<string[]> {
  const folders = [''];
  const locations: string[] = [];
  for (const folder of folders) {
    // Skip unreadable folders, such as lost+found.
    const names = await foldersIn(store, folder).catch(() => []);
    if (names.every((name) => clusterOf(name) === undefined))
      folders.push(...names.slice(0, foldersMax - folders.length).map((name) => `${folder}${name}/`));
    else if (folder !== '') locations.push(`${store.name.replace(/\/$/, '')}/${folder.slice(0, -1)}`);
  }
  return locations.slice(0, locationsMax);
}

async function foldersIn(store: ObjectStore, folder: string): Promise<string[]> {
  const names: string[] = [];
  let seen = 0;
  for await (const { name, isFolder } of store.list(folder)) {
    if (isFolder) names.push(name);
    if (++seen === namesMax) break;
  }
  return names;
}
