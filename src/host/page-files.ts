/** Loads the dashboard's files, which `npm run build` puts next to the compiled code, and caches them. */
import { readFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { plainBytes } from '../base/bytes.js';
import type { Page, PageFile } from '../http/ui-api/page.js';

const builtFolder = fileURLToPath(new URL('../ui/', import.meta.url));

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/** Allows no slash and only one dot, to prevent path traversal. */
const fileNamePattern = /^[\w-]+\.[a-z]+$/;

export function loadDashboard(canChange: boolean, folder = builtFolder): Page {
  const cache = new Map<string, PageFile>();
  return {
    canChange,
    file(name) {
      const type = contentTypes[extname(name)];
      if (type === undefined || !fileNamePattern.test(name)) return undefined;
      const file = cache.get(name) ?? readFile(join(folder, `${name}.gz`), type);
      if (file !== undefined) cache.set(name, file);
      return file;
    },
  };
}

function readFile(path: string, type: string): PageFile | undefined {
  try {
    const gzip = readFileSync(path);
    return { type, gzip: plainBytes(gzip), plain: plainBytes(gunzipSync(gzip)) };
  } catch {
    return undefined;
  }
}
