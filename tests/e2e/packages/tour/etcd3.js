/** The examples for npm's `etcd3` in `docs/how-to/from-etcd3.md`, and the names of all that it offers. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../../tools/run.js';

export const page = readFileSync(join(root, 'docs', 'how-to', 'from-etcd3.md'), 'utf8');

/** Each as a program, with the lines that its comments promise. */
export function examplesOf(url) {
  const [beginning, ...codes] = [...page.matchAll(/^```js\n([\s\S]*?)^```$/gm)].map(([, code]) => code);
  return codes.map((code) => ({
    program: `${beginning.replace('http://127.0.0.1:2379', url)}(async () => {\n${code}client.close();\n})();`,
    promised: [...code.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm)].map(([, line]) => line),
  }));
}

/** Those that no program calls by itself. */
const internal = new Set([
  'constructor',
  'exec',
  'mapOperations',
  'op',
  'watcher',
  'on',
  'attach',
  'detach',
  'compare',
]);
const files = ['index', 'namespace', 'builder', 'watch', 'lease', 'lock', 'election', 'stm', 'auth'];

/** The public methods in the declarations of the package in `folder`. */
export function methodsOf(folder) {
  const found = files.flatMap((name) => {
    const text = readFileSync(join(folder, 'lib', `${name}.d.ts`), 'utf8');
    return [...text.matchAll(/^ {4}(\w+)(?:<[^>]*>)?\(/gm)].map(([, method]) => method);
  });
  return [...new Set(found)].filter((method) => !internal.has(method));
}
