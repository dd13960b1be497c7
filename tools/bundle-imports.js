// @ts-check
/**
 * An esbuild plugin that turns the server's dynamic imports into static ones.
 *
 * esbuild wraps a dynamically imported module in a function, and with it every module that it imports. Their constants and
 * classes then become variables that are assigned later, which V8 must load and check at each use. That would include the
 * codecs and HTTP/2, which the client shares with the server.
 */
import { readFileSync } from 'node:fs';

/** The profiler stays lazy, because it loads the inspector, and shares no hot code. */
const dynamicImport = /await import\(('\.[^']*(?<!\/profiler\.js)')\)/g;

/** @type {import('esbuild').Plugin} */
export const staticImports = {
  name: 'static-imports',
  setup(build) {
    build.onLoad({ filter: /\.js$/ }, ({ path }) => {
      /** @type {string[]} */
      const imports = [];
      const code = readFileSync(path, 'utf8').replace(dynamicImport, (_, from) => {
        const name = `imported${imports.length}`;
        imports.push(`import * as ${name} from ${from};`);
        return `await ${name}`;
      });
      // The imports come last, so that every line keeps its number.
      return imports.length === 0 ? undefined : { contents: [code, ...imports].join('\n') };
    });
  },
};
