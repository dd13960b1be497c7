// @ts-check
/** The Debian package. Its settings and maintainer scripts are in `deploy/`. */

import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { edited } from '../edits.js';
import { root } from '../run.js';
import { command } from './commands.js';
import {
  compress,
  copy,
  filesIn,
  levelOf,
  normalizeModes,
  sourceDate,
  sourceSeconds,
  writeFile,
  writeLink,
} from './files.js';
import { documentNames, runtimeNames } from './installation.js';
import { manualPages } from './manual-pages.js';
import { programNames, systemFolder, version } from './targets.js';

/** @import { Installation } from './installation.js' */

const maintainer = process.env.DEBEMAIL
  ? `${process.env.DEBFULLNAME ?? 'Quorate'} <${process.env.DEBEMAIL}>`
  : 'The Quorate authors <quorate@example.org>';
/** For dpkg, `1.0.0~rc.1` comes before `1.0.0`. */
const debVersion = version.replaceAll('-', '~');
/** `postinst` copies it to `/etc/default`. A conffile would stop unattended upgrades with a question whenever it changes. */
const settingsTemplate = 'usr/share/quorate/quorate.default';

const deployed = (/** @type {string} */ name) => readFileSync(join(root, 'deploy', name), 'utf8');

/**
 * @param {Installation} installation
 * @param {{ output: string, work: string, quick: boolean }} options
 */
export async function writeDeb(installation, { output, work, quick }) {
  const { arch } = installation.target;
  writeContent(installation.folder, work);
  for (const [name, page] of Object.entries(await manualPages()))
    writeCompressed(join(work, 'usr/share/man/man1', `${name}.1`), page);
  writeControl(arch, work);
  normalizeModes(work);
  const env = { SOURCE_DATE_EPOCH: String(sourceSeconds()) };
  // dpkg-deb keeps times that are older than this one.
  command('find', [work, '-exec', 'touch', '--no-dereference', `--date=@${env.SOURCE_DATE_EPOCH}`, '{}', '+']);
  // GitHub would rename a file with a tilde, and SHA256SUMS would no longer match.
  const file = join(output, `quorate_${version}_${arch}.deb`);
  command('dpkg-deb', ['--build', '--root-owner-group', '-Zgzip', `-z${levelOf({ quick })}`, work, file], { env });
}

/**
 * @param {string} installed
 * @param {string} folder
 */
function writeContent(installed, folder) {
  for (const name of runtimeNames) copy(join(installed, name), join(folder, systemFolder, name));
  // In /usr/bin, etcd's names belong to the packages etcd-server and etcd-client.
  for (const name of programNames) writeLink(join(folder, 'usr/bin', name), `../lib/quorate/${name}`);
  const unit = edited('deploy/quorate.service', deployed('quorate.service'), [
    [/^ExecStart=quorate\b/m, 'ExecStart=/usr/bin/quorate'],
  ]);
  writeFile(join(folder, 'usr/lib/systemd/system/quorate.service'), unit);
  writeFile(join(folder, settingsTemplate), deployed('quorate.default'));
  writeFile(join(folder, 'usr/share/lintian/overrides/quorate'), deployed('debian/lintian-overrides'));

  const doc = join(folder, 'usr/share/doc/quorate');
  for (const name of ['NOTICE', ...documentNames]) copy(join(installed, name), join(doc, name));
  writeFile(join(doc, 'copyright'), `${deployed('debian/copyright')}\n${licences(installed)}`);
  const date = sourceDate().toUTCString().replace('GMT', '+0000');
  const entry = `quorate (${debVersion}) unstable; urgency=medium\n\n  * Release ${version}. changelog.gz lists the changes.\n\n -- ${maintainer}  ${date}\n`;
  writeCompressed(join(doc, 'changelog.Debian'), entry);
  writeCompressed(join(doc, 'changelog'), readFileSync(join(root, 'CHANGELOG.md'), 'utf8'));
}

/** @type {(installed: string) => string} Debian has the text of the GPL, with which NOTICE ends, in a common file. */
function licences(installed) {
  const notice = readFileSync(join(installed, 'NOTICE'), 'utf8');
  return `${notice.slice(0, notice.lastIndexOf('GNU GENERAL PUBLIC LICENSE')).trimEnd()}\n`;
}

/** @type {(path: string, content: string) => void} */
function writeCompressed(path, content) {
  writeFile(path, content);
  compress(path, 9);
}

/**
 * @param {string} arch
 * @param {string} folder
 */
function writeControl(arch, folder) {
  const files = filesIn(folder);
  const kibibytes = files.reduce((sum, path) => sum + Math.ceil(statSync(join(folder, path)).size / 1024), 0);
  const md5Of = (/** @type {string} */ path) =>
    createHash('md5')
      .update(readFileSync(join(folder, path)))
      .digest('hex');
  const sums = files.map((path) => `${md5Of(path)}  ${path}\n`);
  const fields = [
    `Version: ${debVersion}`,
    `Architecture: ${arch}`,
    `Maintainer: ${maintainer}`,
    `Installed-Size: ${kibibytes}`,
  ];
  const control = join(folder, 'DEBIAN');
  writeFile(
    join(control, 'control'),
    deployed('debian/control').replace('\n', () => `\n${fields.join('\n')}\n`),
  );
  writeFile(join(control, 'md5sums'), sums.join(''));
  for (const name of ['postinst', 'prerm', 'postrm']) writeFile(join(control, name), deployed(`debian/${name}`), 0o755);
}
