/**
 * Packages with a native binary. npm installs the binary as an optional package for one platform, so it is missing
 * after `--omit=optional`, and when `node_modules` was copied from another platform.
 */
import { createRequire } from 'node:module';

const purposes = {
  '@node-rs/bcrypt': 'hashes passwords',
} as const;

export type NativePackage = keyof typeof purposes;

/** Explains why the package cannot be loaded and how to fix that, or returns undefined if it loads. */
export function checkNativePackage(name: NativePackage): string | undefined {
  // In a user's bundle, this throws if Quorate itself is not installed, which needs different advice.
  const load = createRequire(import.meta.url);
  try {
    load(name);
    return undefined;
  } catch (cause) {
    const [reason] = (cause instanceof Error ? cause.message : String(cause)).split(/\n|\. /);
    return (
      `the package ${name}, which ${purposes[name]}, cannot load its binary for ${process.platform}-${process.arch} (${reason}). ` +
      'Install Quorate again on this machine, without --omit=optional'
    );
  }
}

type Koffi = Pick<typeof import('koffi'), 'load' | 'errno'>;

/**
 * Loads Koffi, for calls into the C library on Linux. Throws if its binary for this platform is not installed. The
 * binary is loaded directly, because the package `koffi` has an install script, which pnpm refuses to skip by default.
 */
export const loadKoffi = (): Koffi => createRequire(import.meta.url)(`@koromix/koffi-linux-${process.arch}`);
