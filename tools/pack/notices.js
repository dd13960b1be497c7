/** Names the packages that are a part of a bundle, with their licences. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.js';

export function writeNotices(names, file) {
  if (names.length === 0) return;
  const notices = names.sort().map((name) => {
    const folder = join(root, 'node_modules', name);
    const { version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
    const text = ['LICENSE', 'LICENSE.md'].map((each) => join(folder, each)).find(existsSync);
    return `${name} ${version}, ${license}\n${text !== undefined ? `\n${readFileSync(text, 'utf8').trim()}\n` : ''}`;
  });
  writeFileSync(file, `This package contains code of other projects:\n\n${notices.join('\n')}`);
}
