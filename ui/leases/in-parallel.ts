/** A browser has six connections to a server, and the page needs some of them for other things. */
const atOnce = 4;

/** Reads a few at a time. `progress` gets how many are done. The results keep the order of the items. */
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
