/**
 * Builds the page into `dist/ui/`. All addresses are relative, so that it works below any path.
 *
 * `npx vite ui` serves the sources instead, with the data of a member: that at `MEMBER`, or on the usual port.
 */
import { join } from 'node:path';
import { defineConfig } from 'vite';

const member = process.env.MEMBER ?? 'http://127.0.0.1:2379';

/**
 * The console runs commands of `quoratectl` in the browser. There, they call the member through its JSON gateway, and a
 * few lines stand in for Node.
 */
const inBrowser = {
  name: 'commands-in-browser',
  enforce: 'pre',
  resolveId(source, importer = '') {
    const file = importer.includes('/src/cli/')
      ? /\/(connect|keep-alive|learner-limit|quorate-api|stdin)\.js$/.exec(source)?.[1]
      : undefined;
    const own = source.startsWith('node:') ? 'node-shims' : file;
    return own && join(import.meta.dirname, 'console', `${own}.ts`);
  },
};

export default defineConfig({
  root: import.meta.dirname,
  base: './',
  logLevel: 'warn',
  plugins: [inBrowser],
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  server: { proxy: { '/quorate': member, '/v3': member, '/ui': member } },
  build: {
    outDir: '../dist/ui',
    emptyOutDir: true,
    target: 'es2022',
    // One folder: the server knows no others.
    assetsDir: '.',
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
  },
});
