// @ts-check
/**
 * Becomes a part of the packages, and replaces `import.meta.url` in their code.
 *
 * A member loads native packages and a worker thread's file at run time. A bundler cannot take those along, so code that
 * was bundled into another program finds them through the installed package.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

/** @type {string | undefined} */
let found;

export const packageLocation = {
  /** The URL of a file that lies one folder deep in the package's built code. */
  get url() {
    found ??= find();
    return found;
  },
};

/** @returns {string} */
function find() {
  // @ts-expect-error The build replaces this name with the real `import.meta.url`, which CommonJS lacks.
  const url = ownModuleUrl ?? pathToFileURL(__filename).href;
  if (existsSync(new URL('../host/password-worker.js', url))) return url;
  try {
    return new URL('dist/package/lib/index.js', pathToFileURL(createRequire(url).resolve('quorate/package.json'))).href;
  } catch (cause) {
    throw new Error('a bundle that runs a member needs the package "quorate" installed next to it', { cause });
  }
}
