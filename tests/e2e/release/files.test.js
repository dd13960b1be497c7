// Proves: the release is complete and reproducible, its compiled code fits its Node, and the Dockerfile's command writes
// the files of the image.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeFlags } from '../../../tools/release/executable.js';
import { filesIn } from '../../../tools/release/files.js';
import { runNode } from '../../../tools/release/node.js';
import { nodeVersion, version } from '../../../tools/release/targets.js';
import { outputOf } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { archiveFolder, artifact, buildRelease, imageRoot, releaseFolder } from '../../harness/release-artifacts.js';
import { tempDir } from '../../harness/scope.js';

const read = (...path) => readFileSync(join(...path), 'utf8');

test('every file has a checksum', async () => {
  const checked = await outputOf(['sha256sum', '--check', 'SHA256SUMS'], { cwd: releaseFolder, env: { LC_ALL: 'C' } });
  const names = readdirSync(releaseFolder).filter((name) => name !== 'SHA256SUMS');
  deepEqual(
    checked.trim().split('\n'),
    names.sort().map((name) => `${name}: OK`),
  );
  for (const name of ['quorate', 'quorate-client', 'quorate-chart']) ok(names.includes(`${name}-${version}.tgz`), name);
});

test('the SBOM and the notices name all software of others', () => {
  const listed = (ending) =>
    JSON.parse(read(artifact(ending))).components.map(({ name, version }) => `${name} ${version}`);
  const modules = join(archiveFolder, 'lib', 'node_modules');
  const manifests = filesIn(modules).filter((path) => /^(@[^/]+\/)?[^/]+\/package\.json$/.test(path));
  const shipped = manifests
    .map((path) => JSON.parse(read(modules, path)))
    .map(({ name, version }) => `${name} ${version}`);
  const components = listed('cdx.json');
  ok(shipped.length > 10);
  deepEqual(
    [`node ${nodeVersion}`, ...shipped].filter((name) => !components.includes(name)),
    [],
  );
  for (const name of ['preact', '@bufbuild/protobuf', 'libatomic1'])
    ok(
      components.some((entry) => entry.startsWith(`${name} `)),
      name,
    );
  ok(listed('oci.cdx.json').some((entry) => entry.startsWith('libc6 ')));
  const notice = read(archiveFolder, 'NOTICE');
  deepEqual(
    components.filter((name) => !notice.includes(`\n${name}`)),
    [],
  );
  for (const text of [/Copyright Node\.js contributors/, /OpenLDAP Public License/, /GCC RUNTIME LIBRARY EXCEPTION/])
    match(notice, text);
});

test('V8 accepts the compiled code', () => {
  const opener = JSON.stringify(join(archiveFolder, 'lib/dist/package/bundle/open-bundle.cjs'));
  const script = `['server', 'quoratectl'].map((name) => require(${opener}).openBundle(name).script.cachedDataRejected).join()`;
  equal(runNode([...nodeFlags, '-p', script]), 'false,false\n');
});

test('skopeo reads the image in the formats of OCI and of Docker', async (t) => {
  for (const format of ['oci-archive', 'docker-archive']) {
    const { Labels } = JSON.parse(
      await outputOf(['skopeo', `--tmpdir=${tempDir(t)}`, 'inspect', `${format}:${artifact('oci.tar')}`]),
    );
    equal(Labels['org.opencontainers.image.version'], version);
  }
});

test("the Dockerfile's command writes the files of the image", async (t) => {
  const folder = join(tempDir(t), 'rootfs');
  const [, command] = /^RUN (npm run release .*) \/rootfs$/m.exec(read(root, 'deploy', 'Dockerfile'));
  await outputOf([...command.split(' '), folder, '--quick'], { cwd: root });
  const list = async (cwd) => (await outputOf(['find', '.', '-printf', '%p %M %l\n'], { cwd })).split('\n').sort();
  deepEqual(await list(folder), await list(imageRoot));
  await outputOf(['diff', '--recursive', '--no-dereference', '--brief', folder, imageRoot]);
});

test('a second build, with another umask, has the same bytes', { skip: process.env.RELEASE !== undefined }, (t) => {
  const output = join(tempDir(t), 'release');
  process.umask(0o077);
  buildRelease(output);
  equal(read(output, 'SHA256SUMS'), read(releaseFolder, 'SHA256SUMS'));
});
