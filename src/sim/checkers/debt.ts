/** Checks that a store finishes its background work: without load, its files must shrink to their minimum size. */
import type { Manifest } from '../../disk/values/manifest.js';
import { defaultFileBytes, StoredValues } from '../../disk/values/stored-values.js';
import type { SimHost } from '../machine/host.js';
import { valuesFolder } from '../machine/stored-files.js';
import type { SimWorld } from '../machine/world.js';

/** Describes the work that the store still owes, or returns undefined if there is none. */
export function debtOf(host: SimHost, { disk }: SimWorld): string | undefined {
  const { values } = host;
  if (!(values instanceof StoredValues)) return undefined;
  const { files, manifest } = values;
  if (files === undefined || manifest === undefined) return 'the store is being replaced';
  const sealed = files.all.slice(0, -1);
  const sparse = sealed.find((file) => file.droppedBytes > 0.51 * file.plainBytes);
  if (sparse !== undefined) return `most of ${sparse.path} is dead`;
  if (outdatedCatalogOf(host) !== undefined) return 'most of the catalog is outdated';
  const stored = disk.peekNames(valuesFolder).filter((name) => name.endsWith('.values')).length;
  return stored > values.openFiles ? `${stored - values.openFiles} value files are not in use` : undefined;
}

export function outdatedCatalogOf({ values, io }: SimHost): Manifest | undefined {
  if (!(values instanceof StoredValues)) return undefined;
  const { files, manifest } = values;
  if (files === undefined || manifest === undefined) return undefined;
  const catalogBytes = values.sizeBytes() - files.bytes;
  return manifest.length > 2 * catalogBytes + io.scaled(defaultFileBytes) ? manifest : undefined;
}
