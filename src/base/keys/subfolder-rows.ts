/**
 * Chooses the subfolders that get rows of their own in a list by prefix. The others count for their folder.
 *
 * `/registry/pods/` says more than `/registry/`. But with keys like `sessions/ID/token`, each subfolder is tiny, and
 * only a row for `sessions/` shows where the load or the data is.
 */

const largeShare = 0.1;
const notableShare = 0.01;

/** Returns the least size at which a subfolder gets a row. It is higher if most of the folder is in small ones. */
export function subfolderSizeMin(folderSize: number, subfolderSizes: readonly number[]): number {
  const inLarge = subfolderSizes.reduce((sum, size) => (size >= largeShare * folderSize ? sum + size : sum), 0);
  return folderSize * (2 * inLarge >= folderSize ? notableShare : largeShare);
}
