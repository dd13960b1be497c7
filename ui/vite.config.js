/**
 * Builds the page into `dist/ui/`. All addresses are relative, so that it works below any path.
 *
 * `npx vite ui` serves the sources instead, with the data of a member: that at `MEMBER`, or on the usual port.
 */
import { join, posix } from 'node:path';
import { defineConfig } from 'vite';

const member = process.env.MEMBER ?? 'http://127.0.0.1:2379';

/** The modules of `quoratectl` that have a namesake in `console/`. */
const replaced =
  /\/src\/cli\/ctl\/(?:\w+\/)?(connect|connection-flags|interruption|keep-alive|learner-limit|member-info|quorate-api|stdin)\.js$/;

/**
 * The console runs commands of `quoratectl` in the browser. There, they call the member through its JSON gateway, and a
 * few lines stand in for Node.
 */
const inBrowser = {
  name: 'commands-in-browser',
  enforce: 'pre',
  resolveId(source, importer = '') {
    const path = importer.includes('/src/') && source.startsWith('.') ? posix.join(importer, '..', source) : '';
    const isNode = source.startsWith('node:') || path.endsWith('/src/client/connect.js');
    const own = isNode ? 'node-shims' : replaced.exec(path)?.[1];
    return own && join(import.meta.dirname, 'console', `${own}.ts`);
  },
  // A browser's timers are numbers, and keep no process alive.
  transform: {
    filter: { id: /\/src\/.*\.ts$/, code: '.unref()' },
    handler: (code) => code.replaceAll(/\??\.unref\(\)/g, ''),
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
