// @ts-check
/**
 * `node tools/manifests.js` renders the Helm chart into the plain manifests in `deploy/kubernetes`, and copies the alerts
 * and the default values into the chart. With `--check`, it writes nothing and fails if a file is out of date. It needs `helm` on the PATH.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { root } from './run.js';

const chart = join(root, 'deploy', 'helm', 'quorate');

/**
 * These may be applied to a running cluster, so they are rendered as an upgrade, which closes no port. Earlier manifests
 * kept all history, and applying these must not begin to delete it. Hooks need Helm.
 *
 * @param {string} what
 * @param {...string} flags
 */
function rendered(what, ...flags) {
  const settings = ['--is-upgrade', '--set=compaction.mode=none', ...flags];
  const args = ['template', 'quorate', chart, '--no-hooks', '--kube-version=1.33.0', ...settings];
  const documents = execFileSync('helm', args, { encoding: 'utf8' }).split(/^---\n/m);
  // Versions of Helm differ in the blank lines around a document.
  const cleaned = documents.map((document) => document.replace(/^# Source: .*\n/m, '').trim());
  const head = `# ${what}\n# Generated from deploy/helm/quorate by tools/manifests.js.`;
  return `${head}\n${cleaned.filter((document) => document !== '').join('\n---\n')}\n`;
}

const options = process.argv.slice(2);
if (options.some((option) => option !== '--check')) {
  console.error('usage: node tools/manifests.js [--check]');
  process.exit(2);
}

/** @type {Record<string, () => string>} */
const files = {
  // Templates cannot read values.yaml itself.
  'deploy/helm/quorate/files/defaults.yaml': () =>
    `# Copied from values.yaml by tools/manifests.js.\n${stringify(parse(readFileSync(join(chart, 'values.yaml'), 'utf8')))}`,
  'deploy/helm/quorate/files/alerts.yml': () =>
    `# Copied from deploy/prometheus by tools/manifests.js.\n${readFileSync(join(root, 'deploy/prometheus/alerts.yml'), 'utf8')}`,
  'deploy/kubernetes/plain/quorate.yaml': () =>
    rendered('A cluster of three members. Clients use http://quorate:2379.'),
  'deploy/kubernetes/plain-closed/network-policy.yaml': () =>
    rendered(
      'Who may reach the members.',
      '--set=networkPolicy.enabled=true',
      '--show-only=templates/network-policy.yaml',
    ),
  'deploy/kubernetes/tls/quorate.yaml': () =>
    rendered('A cluster of three members with TLS. Clients use https://quorate:2379.', '--set=tls.enabled=true'),
};

try {
  for (const [name, contentOf] of Object.entries(files)) {
    const [path, content] = [join(root, name), contentOf()];
    if (existsSync(path) && readFileSync(path, 'utf8') === content) continue;
    if (options.length === 0) writeFileSync(path, content);
    else process.exitCode = 1;
    console.log(options.length === 0 ? `wrote ${name}` : `${name} is out of date: run node tools/manifests.js`);
  }
} catch (error) {
  if (/** @type {NodeJS.ErrnoException} */ (error).syscall !== 'spawnSync helm') throw error;
  console.error('this needs helm on the PATH');
  process.exitCode = 1;
}
