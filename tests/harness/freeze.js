// @ts-check
/**
 * `node tests/harness/freeze.js VERSION COMMIT DATA_FORMAT [BACKUP_FORMAT]`: lets a release write two data directories, a
 * snapshot and a continuous backup, and stores them for `frozen-data.test.js`.
 *
 * Run it after a release that stores anything new. The file `member/pid` records the host name, so choose a neutral one.
 */
import { cpSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { frozenFolder, packFiles } from '../../dist/disk/fixtures/frozen-data.js';
import { ctlCommand, folderPlace, untilSaved } from './backup-places.js';
import { kindsOf, recordedState } from './frozen-data.js';
import { serves } from './kill-points.js';
import { startMember } from './member.js';
import { outputOf } from './processes.js';
import { root } from './programs.js';
import { tempDir, withScope } from './scope.js';
import { call, fillCompressed, fillState, logIn } from './stored-state.js';

/** @import { FrozenItem } from '../../dist/disk/fixtures/frozen-data.js' */
/** @import { Member } from './member.js' */

const [version, commit, data, backup] = process.argv.slice(2);
if (data === undefined) throw new Error('usage: freeze.js VERSION COMMIT DATA_FORMAT [BACKUP_FORMAT]');
const release = { commit, dataFormat: Number(data), ...(backup !== undefined && { backupFormat: Number(backup) }) };
const kinds = kindsOf(release);

/**
 * Logs a password hash in wrapped base64. Releases up to 0.6.0 refuse it when they apply it. If a replay accepted it, the
 * later writes would fail for their outdated token.
 *
 * @param {Member} member
 */
async function setWrappedHash({ url }) {
  const hash = btoa('$2a$04$rin51HNnKSMeD1i1uYui7OHFi4xj7YDuoOUr7mo.73I.2tRXhPyia');
  const change = { name: 'alice', hashedPassword: `${hash.replace(/.{76}/, '$&\n')}\n` };
  await call(url, 'userChangePassword', change, await logIn(url)).catch((error) => console.log(error.message));
}

/** @type {(member: Member, prefix: string) => Promise<void>} Follows `fillState`, and leaves its alarm as it was. */
async function writeMore(member, prefix) {
  const { url } = member;
  if (kinds.users) await setWrappedHash(member);
  const token = kinds.users ? await logIn(url) : undefined;
  const [alarm] = (await call(url, 'alarm', {}, token)).alarms;
  await call(url, 'alarm', { ...alarm, action: 'DEACTIVATE' }, token);
  const headers = { ...(token && { authorization: token }) };
  if (kinds.v2) await fetch(`${url}/v2/keys/${prefix}?value=more`, { method: 'PUT', headers });
  for (let i = 0; i < 3; i++)
    await call(url, 'put', { key: btoa(`${prefix}/${i}`), value: btoa('more'), lease: i }, token);
  await call(url, 'alarm', { ...alarm, action: 'ACTIVATE' }, token);
}

const items = await withScope(async (scope) => {
  const place = backup === undefined ? undefined : folderPlace(scope);
  const flags = ['--snapshot-count=20', ...(kinds.users ? ['--enable-v2', '--bcrypt-cost=4'] : [])];
  const backupFlags = place === undefined ? [] : [...place.flags, '--backup-interval=100ms'];
  const member = await startMember(scope, { program: `quorate-${commit}`, flags: [...flags, ...backupFlags] });
  if (place !== undefined) await untilSaved(member);
  if (release.dataFormat >= 4) await fillCompressed(member.url);
  await fillState(member.url, kinds);
  await writeMore(member, 'saved');
  const state = await recordedState(member, kinds);
  const snapshots = tempDir(scope);
  const login = kinds.users ? ['--user=root:secret'] : [];
  await outputOf(ctlCommand(member, 'snapshot', 'save', join(snapshots, 'snapshot.db'), ...login));
  if (place !== undefined) await untilSaved(member);
  await member.stop();
  /** @type {FrozenItem[]} */
  const items = [
    { kind: 'stopped', state, files: packFiles(member.dataDir) },
    { kind: 'snapshot', state, files: packFiles(snapshots) },
  ];
  if (place !== undefined) items.push({ kind: 'backup', state, files: packFiles(place.name) });

  // Without backups and Raft snapshots, nothing commits the last writes to the catalog before the kill.
  member.flags = [...flags, '--snapshot-count=10000', '--backend-batch-interval=1h'];
  await serves(member);
  await writeMore(member, 'killed');
  await member.stop('SIGKILL');
  const killed = tempDir(scope);
  cpSync(member.dataDir, killed, { recursive: true });
  await serves(member);
  items.push({ kind: 'killed', state: await recordedState(member, kinds), files: packFiles(killed) });
  return items;
});

for (const [name, file] of items.flatMap(({ files }) => Object.entries(files))) {
  const bytes = file === null ? Buffer.alloc(0) : gunzipSync(Buffer.from(file.gzip, 'base64'));
  const found = [`${tmpdir()}/`, root].find((text) => bytes.includes(text));
  if (found !== undefined) throw new Error(`${name} contains ${found}, which belongs to this machine`);
}
const path = join(frozenFolder, `${version}-${commit}.json`);
writeFileSync(path, `${JSON.stringify({ ...release, items }, null, 2)}\n`, { flag: 'wx' });
