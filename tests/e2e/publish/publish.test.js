// Proves: a release is published to real registries despite failures half-way, is never replaced, and installs with each
// command of its notes. The tests are the steps of one rehearsal, so each needs those before it.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { appendFileSync, cpSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { apiVersion } from '../../../dist/base/version.js';
import { connect } from '../../../dist/client/index.js';
import { installCommands } from '../../../tools/publish/instructions.js';
import { sha256Of } from '../../../tools/release/files.js';
import { version } from '../../../tools/release/targets.js';
import { ControlPlane, nodeAddress } from '../../harness/kubernetes/control-plane.js';
import { outputOf, run, startProcess } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { debianRoot, releaseFolder } from '../../harness/release-artifacts.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { Node } from '../helm/node.js';
import { docker, startEngine } from './engine.js';
import { GitHub } from './github.js';
import { owner, startNpmRegistry, startOciRegistry } from './registries.js';

const { NPM_REGISTRY, OCI_REGISTRY } = process.env;
const image = `${OCI_REGISTRY}/example/quorate`;
const file = { after };
const home = tempDir(file);
process.env.HOME = home;
writeFileSync(join(home, '.npmrc'), `registry=${NPM_REGISTRY}\nupdate-notifier=false\naudit=false\n`);
await startOciRegistry(file);
await startEngine(file);
const npmToken = await startNpmRegistry(file);
const github = await GitHub.start(file);

// As in the workflow, the checkout that publishes has no dependencies and no build.
const checkout = tempDir(file);
for (const path of ['package.json', 'README.md', 'README.zh-CN.md', 'docs', 'tools', 'src/base'])
  cpSync(join(root, path), join(checkout, path), { recursive: true });

const publish = ({ from = releaseFolder, flags = [], env } = {}) =>
  run(['npm', 'run', '--silent', 'release:publish', '--', `--from=${from}`, ...flags], { cwd: checkout, env });

async function published(options) {
  const { code, stdout, stderr } = await publish(options);
  equal(code, 0, stderr);
  return stdout.trim().split('\n');
}

/** Returns the steps that were begun. */
async function failed(message, options) {
  const { code, stdout, stderr } = await publish(options);
  match(stderr, message);
  equal(code, 1);
  return stdout;
}

const shell = (command, options) => outputOf(['bash', '-o', 'pipefail', '-ec', command], options);
const manifestOf = (tag) => outputOf(['skopeo', 'inspect', '--raw', `docker://${image}:${tag}`]);

/** Returns a release in which one compressed file has another time in its header. */
function rebuilt(t, name, { hasChecksum = true } = {}) {
  const folder = tempDir(t);
  for (const other of readdirSync(releaseFolder).filter((each) => ![name, 'SHA256SUMS'].includes(each)))
    symlinkSync(join(releaseFolder, other), join(folder, other));
  writeFileSync(join(folder, name), readFileSync(join(releaseFolder, name)).fill(1, 4, 8));
  const sums = readFileSync(join(releaseFolder, 'SHA256SUMS'), 'utf8');
  const [before, now] = [releaseFolder, folder].map((each) => sha256Of(join(each, name)));
  writeFileSync(join(folder, 'SHA256SUMS'), hasChecksum ? sums.replace(before, now) : sums);
  return folder;
}

/** Points a tag at an image that claims to be another release. */
async function retag(tag, claimed) {
  const index = JSON.parse(await manifestOf(version));
  index.annotations['org.opencontainers.image.version'] = claimed;
  const flags = ['--cacert', process.env.SSL_CERT_FILE, '-u', `${owner.name}:${owner.password}`, '-XPUT', '-d@-'];
  const url = `https://${OCI_REGISTRY}/v2/example/quorate/manifests/${tag}`;
  await outputOf(['curl', '-fsS', ...flags, '-H', `content-type: ${index.mediaType}`, url], {
    input: JSON.stringify(index),
  });
}

async function putAndGet(t, { server, ctl, ...options }) {
  const member = startProcess(t, ['sh', '-c', `exec ${server}`], { group: true, ...options });
  defer(t, () => member.stop());
  await waitFor('the member', () => !member.isRunning || member.stderr.includes('serving client traffic'));
  ok(member.isRunning, member.tail);
  equal(await shell(`${ctl} put greeting hello && ${ctl} get greeting`, options), 'OK\ngreeting\nhello\n');
}

test('a wrong tag, a damaged or incomplete build, or a missing login publishes nothing', async (t) => {
  await failed(/set NPM_REGISTRY;/, { env: { NPM_REGISTRY: undefined } });
  await failed(/the tag is v99.0.0, but/, { env: { GITHUB_REF_NAME: 'v99.0.0' } });
  await failed(/was not built with this/, { env: { GITHUB_REPOSITORY: 'Example/Fork' } });
  const from = rebuilt(t, `quorate-${version}.tgz`, { hasChecksum: false });
  await failed(/does not match SHA256SUMS/, { from });
  rmSync(join(from, `quorate_${version}_arm64.deb`));
  await failed(/lacks quorate_.*_arm64.deb/, { from });
  await failed(/unauthorized/);
  deepEqual(github.releases, []);
});

test('a run that fails half-way announces nothing, and the next one does the rest', async () => {
  await outputOf(['docker', 'login', OCI_REGISTRY, '--username', owner.name, '--password-stdin'], {
    input: owner.password,
  });
  equal(await failed(/needs an npm login/), '');
  appendFileSync(join(home, '.npmrc'), `//${new URL(NPM_REGISTRY).host}/:_authToken=${npmToken}\n`);
  github.failingUpload = `quorate-client-${version}.tgz`;
  await failed(/returned 502/);
  github.failingUpload = '';
  // Outside a workflow, npm fails when it is asked for provenance.
  match(await failed(/provenance/, { env: { NPM_CONFIG_PROVENANCE: 'true' } }), /^upload quorate-client/);
  equal(github.releases[0].draft, true);
  const rest = [
    `publish quorate@${version} on npm as latest`,
    `publish quorate-client@${version} on npm as latest`,
    `push ${image}:latest`,
    `push ${image}:v${apiVersion}`,
    `publish the GitHub release v${version}`,
  ];
  deepEqual(await published({ flags: ['--dry-run'] }), rest);
  deepEqual(await published(), rest);
  deepEqual(await published({ env: { GITHUB_OUTPUT: join(home, 'output') } }), ['everything is already published']);
  equal(readFileSync(join(home, 'output'), 'utf8'), 'latest=true\n');
  equal(github.releases.length, 1);
  deepEqual([...github.assets.keys()].sort(), readdirSync(releaseFolder).sort());
});

test('the notes and the published pages have the commands that are run below', async () => {
  await shell('node tools/publish/pages.js', { cwd: checkout });
  const pages = ['README.md', 'docs/how-to/install.md'].map((path) => readFileSync(join(checkout, path), 'utf8'));
  for (const text of [github.releases[0].body, ...pages])
    for (const command of Object.values(installCommands)) ok(text.includes(command), command);
  doesNotMatch(
    await shell('cat README* docs/{how-to,tutorials}/*.md', { cwd: checkout }),
    /not on npm|(Nothing|No image) is published|尚未发布/,
  );
});

test('npx, and the client in a project', async (t) => {
  await putAndGet(t, { server: installCommands.npx, ctl: 'npx --package=quorate quoratectl', cwd: tempDir(t) });
  const cwd = tempDir(t);
  await shell(`npm init --yes && ${installCommands['Client only']}`, { cwd });
  const input = `import { connect } from 'quorate-client';
    const etcd = connect('http://127.0.0.1:2379');
    await etcd.put('a', 'from the client');
    console.log((await etcd.get('a')).text());
    etcd.close();`;
  match(await outputOf(['node', '--input-type=module'], { cwd, input }), /from the client/);
});

test('npm install --global', async (t) => {
  const cwd = tempDir(t);
  await shell(installCommands.npm, { cwd, env: { npm_config_prefix: cwd } });
  await putAndGet(t, { server: 'bin/quorate', ctl: 'bin/quoratectl', cwd });
});

test('docker run, and docker pull of the aliases for each architecture', async (t) => {
  await putAndGet(t, { server: installCommands.Docker, ctl: 'docker exec $(docker ps --quiet) etcdctl' });
  for (const [arch, tag] of Object.entries({ amd64: `v${apiVersion}`, arm64: 'latest' })) {
    equal(await manifestOf(tag), await manifestOf(version));
    await docker('pull', `--platform=linux/${arch}`, `${image}:${tag}`);
    equal(await docker('inspect', '--format={{.Architecture}}', `${image}:${tag}`), `${arch}\n`);
  }
});

test('the archive', async (t) => {
  // `startEngine` has put an overlay on /opt.
  await shell(installCommands.Archive);
  const folder = `/opt/quorate-${version}-linux-amd64`;
  await putAndGet(t, { server: `${folder}/etcd`, ctl: `${folder}/etcdctl`, cwd: tempDir(t) });
});

test('the Debian package', async (t) => {
  const cwd = tempDir(t);
  // The smallest Debian has no curl.
  const [download, install] = installCommands.Debian.split(' && ');
  await shell(`cp --archive "$FROM/." . && ${download} && chroot . ${install}`, { cwd, env: { FROM: debianRoot() } });
  await putAndGet(t, { server: 'chroot . quorate', ctl: 'chroot . quoratectl', cwd });
});

test('helm install, on a real API server', async (t) => {
  const plane = await ControlPlane.start(t);
  const node = new Node(t, plane, { namespace: 'default', service: 'quorate' });
  await shell(installCommands.Helm, { cwd: tempDir(t), env: { KUBECONFIG: plane.env.KUBECONFIG } });
  await node.settled();
  deepEqual(
    node.members.map(({ object }) => object.spec.containers[0].image),
    Array(3).fill(`${image}:${version}`),
  );
  const etcd = connect(`http://${nodeAddress}:2379`, { requestTimeoutMs: 60_000, dialTimeoutMs: 60_000 });
  defer(t, () => etcd.close());
  await etcd.put('greeting', 'hello');
  equal((await etcd.get('greeting')).text(), 'hello');
});

test('aliases move forward, and never back', async () => {
  await retag(`v${apiVersion}`, '0.0.1');
  await retag('latest', '99.0.0');
  github.releases.push({ tag_name: 'v99.0.0', draft: false });
  deepEqual(await published({ env: { GITHUB_OUTPUT: join(home, 'older') } }), [`push ${image}:v${apiVersion}`]);
  equal(await manifestOf(`v${apiVersion}`), await manifestOf(version));
  equal(readFileSync(join(home, 'older'), 'utf8'), 'latest=false\n');
});

test('other bytes at any destination stop the run before its first step', async (t) => {
  const from = rebuilt(t, `quorate-client-${version}.tgz`);
  equal(await failed(/in the GitHub release \S+ already exists/, { from }), '');
  github.assets.clear();
  equal(await failed(/the npm package quorate-client\S+ already exists/, { from }), '');
  equal(await failed(/the chart \S+ already exists/, { from: rebuilt(t, `quorate-chart-${version}.tgz`) }), '');
  await retag(version, '0.0.1');
  equal(await failed(/the image \S+ already exists/), '');
});
