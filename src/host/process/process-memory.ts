/**
 * Measures and trims the memory of this process, on Linux with glibc.
 *
 * It reads the process's anonymous RSS instead of its cgroup's usage, because that works with cgroup v1, v2 or none,
 * and excludes the page cache, which the kernel can reclaim.
 */
import { loadMallocTrim } from '../../net/native-calls.js';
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
