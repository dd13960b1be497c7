/** Calls into the C library, on Linux. */
import { loadKoffi } from '../disk/os/native-packages.js';

/** Returns a function that gives the allocator's free memory back to the system. Only glibc has one. */
export function loadMallocTrim(): (() => void) | undefined {
  if (process.platform !== 'linux' || 'bun' in process.versions || 'deno' in process.versions) return undefined;
  try {
    const mallocTrim = loadKoffi().load(null).func('int malloc_trim(size_t)');
    return () => void mallocTrim(0);
  } catch {
    return undefined;
  }
}
