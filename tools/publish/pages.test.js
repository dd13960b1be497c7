// Proves: the published Helm guide needs no clone, and changing a setting by it does not upgrade the cluster.
import { doesNotMatch, match, ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../run.js';

const addresses = { GITHUB_SERVER_URL: 'https://git.example', GITHUB_REPOSITORY: 'a/b', OCI_REGISTRY: 'oci.example' };

test('the guides install the published packages, and every command of the Helm guide uses the published chart', (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'quorate-pages-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  for (const path of ['README.md', 'README.zh-CN.md', 'docs/how-to'])
    cpSync(join(root, path), join(cwd, path), { recursive: true });
  execFileSync(process.execPath, [join(root, 'tools/publish/pages.js')], {
    cwd,
    env: { ...process.env, ...addresses, NPM_PACKAGE: '@a/store' },
  });
  for (const page of ['README.md', 'docs/how-to/install.md', 'docs/how-to/client.md']) {
    const text = readFileSync(join(cwd, page), 'utf8');
    match(text, /npm install @a\/store-client@\d/, page);
    doesNotMatch(text, /(npx|npm install)( --\S+)* quorate(-client)?@|not on npm/, page);
  }
  const [install, ...later] =
    readFileSync(join(cwd, 'docs/how-to/helm.md'), 'utf8').match(/^helm (install|upgrade) .*/gm) ?? [];
  match(install ?? '', / oci:\/\/oci.example\/a\/charts\/quorate --version \d\S+$/);
  ok(later.length > 0);
  for (const command of later) {
    match(command, / oci:\/\/oci.example\/a\/charts\/quorate /);
    match(command, command.startsWith('helm upgrade') ? / --version INSTALLED_VERSION / : / --version \d/);
  }
});
