/**
 * Loads part of a program from its bundle, a single file built by `npm run build`. Without bundles, startup spends half
 * a second of CPU on resolving and compiling the server's roughly 500 modules.
 *
 * Each bundle has a V8 code cache, which only the Node version that built it can use. A bundle that is older than the
 * modules, as after a plain `tsc -b`, is ignored so that stale code never runs.
 */
import { readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Script } from 'node:vm';
import { mapStackTraces, scriptName } from './bundle-lines.js';

const bundleFolder = fileURLToPath(new URL('../bundle/', import.meta.url));

/**
 * Adds a wrapper like the one that Node puts around a CommonJS module. `moduleUrl` replaces `import.meta.url`. The build
 * does this, because a start would have to copy megabytes of source into the heap for it.
 */
export const wrapBundle = (code: string): string => `(function (module, require, moduleUrl) {${code}\n})`;

export interface Bundle {
  readonly script: Script;
  /** Runs the bundle and returns its exports. */
  run(): unknown;
}

/** Returns undefined if there is no current bundle. The caller then loads the modules. */
export function openBundle(name: string, folder = bundleFolder): Bundle | undefined {
  const path = join(folder, `${name}.cjs`);
  const bundle = statSync(path, { throwIfNoEntry: false });
  const modules = statSync(join(folder, '..', '.tsbuildinfo'), { throwIfNoEntry: false });
  if (bundle === undefined || (modules !== undefined && modules.mtimeMs > bundle.mtimeMs)) return undefined;
  const cachedData = readCodeCache(compiledCodePath(name, folder));
  const script = new Script(readFileSync(path, 'latin1'), {
    // Use a fixed name instead of the install path, because V8's code cache keeps the name it was built with.
    filename: scriptName(name),
    ...(cachedData !== undefined && { cachedData }),
  });
  return {
    script,
    run() {
      mapStackTraces(folder);
      const module = { exports: {} };
      script.runInThisContext()(module, createRequire(path), pathToFileURL(path).href);
      return module.exports;
    },
  };
}

export const compiledCodePath = (name: string, folder = bundleFolder): string =>
  join(folder, `${name}-${process.version}-${process.arch}.code`);

function readCodeCache(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch {
    return undefined;
  }
}
