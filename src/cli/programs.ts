/**
 * Entry points of the installed programs. Each loads its code lazily, from its bundle if there is one.
 *
 * The build also turns this module into `bundle/open-bundle.cjs`, which starts without the ESM loader. The import paths
 * below resolve from both locations.
 */
import { openBundle } from './bundle.js';
import type { ImageDefaults } from './server/sources/image-defaults.js';

export { compiledCodePath, openBundle } from './bundle.js';

export async function quorate(argv: readonly string[], imageDefaults?: ImageDefaults): Promise<void> {
  const { readOptions } =
    (openBundle('read-options')?.run() as Options | undefined) ?? (await import('../cli/server/read-options.js'));
  const start = readOptions(argv, imageDefaults);
  if (start === undefined) return;
  const { serve } = (openBundle('server')?.run() as Server | undefined) ?? (await import('../cli/server/serve.js'));
  await serve(start);
}

export async function quorateutl(argv: readonly string[]): Promise<void> {
  const { main } = (openBundle('quorateutl')?.run() as Utl | undefined) ?? (await import('../cli/utl/quorateutl.js'));
  await main(argv);
}

export async function quoratectl(argv: readonly string[]): Promise<void> {
  if (process.env.ETCDCTL_API === '2') return quoratectlV2(argv);
  const { main, forUtility } =
    (openBundle('quoratectl')?.run() as Ctl | undefined) ?? (await import('../cli/ctl/quoratectl.js'));
  const offlineArgs = forUtility(argv);
  if (offlineArgs === undefined) return main(argv);
  const use = offlineArgs[0] === 'defrag' ? 'defrag' : `snapshot ${offlineArgs[1]}`;
  console.error(`Deprecated: Use \`quorateutl ${use}\` instead.\n`);
  await quorateutl(offlineArgs);
}

async function quoratectlV2(argv: readonly string[]): Promise<void> {
  const bundle = openBundle('quoratectl-v2')?.run() as CtlV2 | undefined;
  await (bundle ?? (await import('../cli/ctl-v2/quoratectl-v2.js'))).main(argv);
}

type Options = typeof import('../cli/server/read-options.js');
type Server = typeof import('../cli/server/serve.js');
type Utl = typeof import('../cli/utl/quorateutl.js');
type Ctl = typeof import('../cli/ctl/quoratectl.js');
type CtlV2 = typeof import('../cli/ctl-v2/quoratectl-v2.js');
