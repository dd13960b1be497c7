import { buildSync } from 'esbuild';

/** Imports a module of the page that needs no browser. */
export function load(path) {
  const entryPoints = [new URL(`../../dashboard/src/${path}`, import.meta.url).pathname];
  const { outputFiles } = buildSync({ entryPoints, bundle: true, write: false, format: 'esm' });
  return import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
}
