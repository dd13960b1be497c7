/**
 * Calls into the C library, on Linux. This loads Koffi's prebuilt binary directly, because the package `koffi` has an
 * install script, which pnpm refuses to skip unless it is told to.
 */
import { createRequire } from 'node:module';

type Koffi = Pick<typeof import('koffi'), 'load' | 'errno'>;

/** Throws if the binary for this platform is not installed. */
export const loadKoffi = (): Koffi => createRequire(import.meta.url)(`@koromix/koffi-linux-${process.arch}`);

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
