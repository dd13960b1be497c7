// @ts-check
/** The RPM package, which `rpmbuild` makes from the files of the Debian package and `deploy/rpm/quorate.spec`. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../run.js';
import { command } from './commands.js';
import { copy, levelOf, sourceSeconds } from './files.js';

/** @import { Target } from './targets.js' */

/** @type {(version: string, target: Target) => string} It has no tilde, because GitHub would rename the file. */
export const rpmName = (version, { rpmArch }) => `quorate-${version}-1.${rpmArch}.rpm`;

/**
 * @param {string} files The folder that has the Debian package's `usr/`.
 * @param {{ target: Target, version: string, output: string, quick: boolean }} options
 */
export function writeRpm(files, { target, version, output, quick }) {
  // rpmbuild cannot work below a path with a space, which a clone may have.
  const work = mkdtempSync(join(tmpdir(), 'quorate-rpm-'));
  const macros = {
    // For rpm, `1.0.0~rc.1` comes before `1.0.0`.
    quorate_version: version.replaceAll('-', '~'),
    _topdir: work,
    _rpmfilename: 'built.rpm',
    _binary_payload: `w${levelOf({ quick })}.gzdio`,
    // The files stay as they are: stripping would damage the executable.
    __os_install_post: '%{nil}',
    _build_id_links: 'none',
    // These make the build reproducible.
    _buildhost: 'localhost',
    use_source_date_epoch_as_buildtime: 1,
    clamp_mtime_to_source_date_epoch: 1,
  };
  const env = {
    QUORATE_FILES: files,
    QUORATE_LICENSE: join(root, 'LICENSE'),
    SOURCE_DATE_EPOCH: String(sourceSeconds()),
    // Keeps the builder's own macros out.
    HOME: work,
  };
  const defines = Object.entries(macros).map(([name, value]) => `--define=${name} ${value}`);
  const args = ['-bb', '--quiet', `--target=${target.rpmArch}-linux`, ...defines, 'quorate.spec'];
  try {
    command('rpmbuild', args, { cwd: join(root, 'deploy', 'rpm'), env });
    copy(join(work, 'RPMS', 'built.rpm'), join(output, rpmName(version, target)));
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
