/** Gives the allocator's free memory back to the system. Only glibc keeps much, and only it has a call for this. */
import { loadKoffi } from '../../disk/os/native-packages.js';

let trim: (() => void) | undefined;

export function trimMemory(): void {
  trim ??= load();
  trim();
}

function load(): () => void {
  if (process.platform !== 'linux' || 'bun' in process.versions || 'deno' in process.versions) return () => {};
  try {
    const mallocTrim = loadKoffi().load(null).func('int malloc_trim(size_t)');
    return () => void mallocTrim(0);
  } catch {
    return () => {};
  }
}
