/**
 * Measures and trims the memory of this process, on Linux with glibc.
 *
 * It reads the process's anonymous RSS instead of its cgroup's usage, because that works with cgroup v1, v2 or none,
 * and excludes the page cache, which the kernel can reclaim.
 */
import { loadKoffi } from '../../disk/os/native-packages.js';
import type { ProcessMemory } from '../../net/tls/buffer-policy.js';
import { readOrEmpty } from './memory-limit.js';

export function processMemory(limitBytes: () => number, read = readOrEmpty, loadTrim = loadMallocTrim): ProcessMemory {
  let loaded: { readonly trim: (() => void) | undefined } | undefined;
  // Load the native library lazily, because most processes never need it.
  const nativeTrim = () => {
    loaded ??= { trim: loadTrim() };
    return loaded.trim;
  };
  return {
    limitBytes,
    anonymousBytes() {
      if (nativeTrim() === undefined) return undefined;
      const [, kib] = /^RssAnon:\s+(\d+) kB$/m.exec(read('/proc/self/status')) ?? [];
      return kib === undefined ? undefined : 1024 * Number(kib);
    },
    trim: () => nativeTrim()?.(),
  };
}

/** Returns a function that gives the allocator's free memory back to the system. Only glibc has one. */
function loadMallocTrim(): (() => void) | undefined {
  if (process.platform !== 'linux' || 'bun' in process.versions || 'deno' in process.versions) return undefined;
  try {
    const mallocTrim = loadKoffi().load(null).func('int malloc_trim(size_t)');
    return () => void mallocTrim(0);
  } catch {
    return undefined;
  }
}
