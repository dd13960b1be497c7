// @ts-check
/** Makes a native binary fail to load, as on a platform for which it was not installed. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tempDir } from '../../harness/scope.js';
import { withEnvironment } from './small-member.js';

/**
 * Starts a member that cannot load the binaries whose paths contain `name`.
 *
 * @param {import('../../harness/scope.js').Scope} scope
 * @param {import('../../harness/member.js').Member} member
 * @param {string} name
 */
export function startWithout(scope, member, name) {
  const preload = join(tempDir(scope), 'without.cjs');
  const script = `const { dlopen } = process;
    process.dlopen = (module, path, ...rest) => {
      if (path.includes(${JSON.stringify(name)})) throw new Error('invalid ELF header');
      return dlopen(module, path, ...rest);
    };`;
  writeFileSync(preload, script);
  return withEnvironment({ NODE_OPTIONS: `--require=${JSON.stringify(preload)}` }, () => member.start());
}
