// @ts-check
/** A place for backups, and the commands that read it. */
import { deepEqual } from 'node:assert/strict';
import { mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { openRepository } from '../../dist/backup/repository.js';
import { Member } from './member.js';
import { outputOf, run } from './processes.js';
import { commandOf } from './programs.js';
import { defer, tempDir } from './scope.js';
import { waitFor } from './wait.js';

/** @import { Etcd } from '../../dist/client/index.js' */
/** @import { Scope } from './scope.js' */
/** @import { startSeaweed } from './seaweedfs.js' */

// No test may reach a store that the person who runs it has configured.
for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name];
process.env.AWS_CONFIG_FILE = join(import.meta.dirname, 'none');
process.env.AWS_EC2_METADATA_DISABLED = 'true';

export class Place {
  /**
   * @param {Scope} scope
   * @param {string} name
   * @param {{ s3?: { endpoint: string, credentialsFile: string }, leave(): void, comeBack(): void }} how
   */
  constructor(scope, name, { s3, leave, comeBack }) {
    this.scope = scope;
    this.name = name;
    /** Makes the store unavailable, and available again. */
    this.leave = leave;
    this.comeBack = comeBack;
    this.toolFlags = s3 ? [`--s3-endpoint=${s3.endpoint}`, `--s3-credentials-file=${s3.credentialsFile}`] : [];
    this.flags = [`--backup-to=${name}`, ...this.toolFlags.map((flag) => flag.replace('--', '--backup-'))];
    this.repository = openRepository({ place: name, s3: s3 ?? {}, secret: undefined });
    defer(scope, () => this.repository.close());
  }

  /**
   * Runs `quorateutl backup COMMAND PLACE ...`.
   *
   * @param {string} command
   * @param {string[]} args
   */
  tool(command, ...args) {
    return run(commandOf('quorateutl', 'backup', command, this.name, ...this.toolFlags, ...args));
  }

  /** @returns {Promise<any[]>} */
  async chains() {
    const command = commandOf('quorateutl', 'backup', 'list', this.name, ...this.toolFlags, '-w', 'json');
    return JSON.parse(await outputOf(command)).chains;
  }

  /**
   * Restores a cluster of one, and starts it.
   *
   * @param {string[]} args
   * @param {string[]} [flags] For the member.
   */
  async restored(args, flags = []) {
    const member = await Member.create(this.scope, { flags });
    await this.restoreInto(member, args);
    await member.start().ready();
    return member;
  }

  /**
   * @param {Member} member
   * @param {string[]} args
   */
  async restoreInto(member, args) {
    const { code, stderr } = await this.tool('restore', ...restoreFlagsOf(member), ...args);
    if (code !== 0) throw new Error(`restore ${args.join(' ')} has failed:\n${stderr}`);
  }
}

/** @param {Member} member */
export const restoreFlagsOf = ({ dataDir, name, initialCluster, peerUrl }) => [
  `--data-dir=${dataDir}`,
  `--name=${name}`,
  `--initial-cluster=${initialCluster}`,
  `--initial-advertise-peer-urls=${peerUrl}`,
];

/** @param {Scope} scope */
export function folderPlace(scope) {
  const path = join(tempDir(scope), 'backups');
  mkdirSync(path);
  const leave = () => renameSync(path, `${path}.away`);
  return new Place(scope, path, { leave, comeBack: () => renameSync(`${path}.away`, path) });
}

/**
 * A store that is paused takes connections and never answers. Later it carries out the requests that were given up.
 *
 * @param {Scope} scope
 * @param {Awaited<ReturnType<typeof startSeaweed>>} seaweed
 * @param {string} prefix
 */
export function bucketPlace(scope, { bucket, s3, server }, prefix) {
  const [leave, comeBack] = [() => server.signal('SIGSTOP'), () => server.signal('SIGCONT')];
  return new Place(scope, `s3://${bucket}/${prefix}`, { s3, leave, comeBack });
}

/**
 * Waits until `member` reports that all writes up to now are in the backup.
 *
 * @param {Member} member
 */
export async function untilSaved(member, metric = 'quorate_backup_last_success_timestamp_seconds') {
  const now = Date.now() / 1000;
  await waitFor(`${metric} of ${member.name}`, async () => ((await member.metric(metric)) ?? 0) > now, 100_000).catch(
    (error) => {
      throw new Error(`${error.message}\n${JSON.stringify(backupLog(member), null, 1)}`);
    },
  );
}

/** @param {Member} member */
export const untilVerified = (member) => untilSaved(member, 'quorate_backup_last_verified_timestamp_seconds');

/**
 * Waits until exactly one member makes the backup.
 *
 * @param {readonly Member[]} members
 */
export function activeOf(members) {
  return waitFor('one active member', async () => {
    const states = await Promise.all(members.map((member) => member.metric('quorate_backup_active', 2000)));
    const active = members.filter((_, i) => states[i] === 1);
    return active.length === 1 && active[0];
  });
}

/**
 * @param {Member} member
 * @returns {Record<string, string>[]}
 */
export function backupLog({ logFile }) {
  const lines = readFileSync(logFile, 'utf8').split('\n').slice(0, -1);
  return lines.filter((line) => line.includes('"logger":"backup"')).map((line) => JSON.parse(line));
}

/**
 * Checks that the newest state in the backup has the keys of `member`.
 *
 * @param {Place} place
 * @param {Member} member
 */
export async function restoresLike(place, member) {
  const restored = await place.restored([]);
  deepEqual(await contentOf(restored), await contentOf(member));
  await restored.stop('SIGKILL');
}

/**
 * All keys with their values, revisions, versions and leases.
 *
 * @param {Member} member
 * @param {string[]} flags
 */
export async function contentOf(member, ...flags) {
  return (await ctlJson(member, 'get', '', '--prefix', ...flags)).kvs ?? [];
}

/**
 * @param {Member} member
 * @param {string[]} args
 */
export async function ctlJson(member, ...args) {
  return JSON.parse(await outputOf(ctlCommand(member, ...args, '-w', 'json')));
}

/**
 * @param {Member} member
 * @param {string[]} args
 */
export const ctlCommand = (member, ...args) =>
  commandOf('quoratectl', `--endpoints=${member.url}`, '--command-timeout=60s', '--dial-timeout=60s', ...args);
