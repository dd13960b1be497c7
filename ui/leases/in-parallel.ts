/** Browsers open at most six connections per server, so leave some for other requests. */
const atOnce = 4;

/**
 * Reads the items with limited concurrency, and returns the results in order. `progress` receives the number completed.
 */
export async function inParallel<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
  progress: (done: number) => void = () => {},
): Promise<readonly Result[]> {
  const results: Result[] = [];
  const waiting = items.entries();
  let done = 0;
  const work = async () => {
    for (const [at, item] of waiting) {
      results[at] = await read(item);
      progress(++done);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, work));
  return results;
}
