// @ts-check
/** The files of the image. `deploy/Dockerfile` gets the same ones through `--rootfs`. */
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { copy, normalizeModes, writeFile, writeLink } from './files.js';
import { runtimeNames } from './installation.js';
import { etcdNames, programNames, systemFolder } from './targets.js';

/** @import { DebianPackages } from './debian-packages.js' */
/** @import { Installation } from './installation.js' */

const settings = {
  passwd: `root:x:0:0:root:/root:/sbin/nologin
nonroot:x:65532:65532:nonroot:/tmp:/sbin/nologin
nobody:x:65534:65534:nobody:/nonexistent:/sbin/nologin
`,
  group: 'root:x:0:\nnonroot:x:65532:\nnogroup:x:65534:\n',
  'nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files dns\n',
  // A container engine replaces this one.
  hosts: '127.0.0.1 localhost\n::1 localhost\n',
};

/** Any user may write here. A new volume gets the mode of its mount point, and a member keeps its own folder private. */
const sharedFolders = ['tmp', 'var/etcd', 'var/lib/etcd', 'var/lib/quorate'];

/**
 * @param {Installation} installation
 * @param {{ base: string, programs: string }} layers The folders of the two layers. They may be the same.
 */
export function writeImageRoot(installation, { base, programs }) {
  writeBase(installation.debian, base);
  for (const name of runtimeNames) copy(join(installation.folder, name), join(programs, systemFolder, name));
  for (const name of ['LICENSE', 'NOTICE'])
    copy(join(installation.folder, name), join(programs, 'usr/share/doc/quorate', name));
  for (const name of [...programNames, ...etcdNames, 'quorate-entrypoint', 'quorate-healthcheck'])
    writeLink(join(programs, 'usr/local/bin', name), '../../lib/quorate/quorate');
  for (const folder of [base, programs]) normalizeModes(folder);
  for (const folder of sharedFolders) chmodSync(join(base, folder), 0o1777);
}

/**
 * @param {DebianPackages} debian
 * @param {string} folder
 */
function writeBase({ libraries, unpacked, packages }, folder) {
  copy(libraries, folder);
  for (const name of ['dev', 'proc', 'root', 'run', 'sys', ...sharedFolders])
    mkdirSync(join(folder, name), { recursive: true });
  for (const [name, text] of Object.entries(settings)) writeFile(join(folder, 'etc', name), text);
  const authorities = join(unpacked, 'usr/share/ca-certificates/mozilla');
  const certificates = readdirSync(authorities)
    .sort()
    .map((name) => readFileSync(join(authorities, name), 'utf8').trim());
  writeFile(join(folder, 'etc/ssl/certs/ca-certificates.crt'), `${certificates.join('\n')}\n`);

  // Vulnerability scanners find the distribution and its packages in these places.
  for (const path of ['usr/lib/os-release', 'usr/share/common-licenses'])
    copy(join(unpacked, path), join(folder, path));
  writeLink(join(folder, 'etc/os-release'), '../usr/lib/os-release');
  for (const { name, control } of packages) {
    writeFile(join(folder, 'var/lib/dpkg/status.d', name), control);
    const copyright = join('usr/share/doc', name, 'copyright');
    if (existsSync(join(unpacked, copyright)))
      writeFile(join(folder, copyright), readFileSync(join(unpacked, copyright)));
  }
}
