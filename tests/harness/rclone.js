// @ts-check
/** A real S3 store for tests: `rclone serve s3` from conda-forge, on loopback and in front of a folder. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { S3Client } from '../../dist/backup/store/s3-client.js';
import { freePort } from '../../dist/net/fixtures/free-ports.js';
import { TestProcess } from './processes.js';
import { condaFolder } from './programs.js';
import { defer, tempDir } from './scope.js';
import { waitFor } from './wait.js';

/** @import { Command } from './programs.js' */
/** @import { Scope } from './scope.js' */

/**
 * The command reads no configuration file, so it knows none of the user's stores.
 *
 * @param {string[]} args
 * @returns {Command}
 */
export const rcloneCommand = (...args) => [join(condaFolder('rclone=1.73.3'), 'rclone'), '--config=', ...args];

/**
 * Starts a store that checks signatures, and waits until it lists its bucket.
 *
 * @param {Scope} scope
 */
export async function startRclone(scope) {
  const dir = tempDir(scope);
  const [bucket, accessKey, secretKey] = ['backups', 'test-key', 'test/secret+key'];
  const credentialsFile = join(dir, 'credentials');
  writeFileSync(credentialsFile, `[default]\naws_access_key_id = ${accessKey}\naws_secret_access_key = ${secretKey}\n`);
  mkdirSync(join(dir, 'data', bucket), { recursive: true });
  const address = `127.0.0.1:${await freePort()}`;
  const flags = [`--addr=${address}`, `--auth-key=${accessKey},${secretKey}`, `--cache-dir=${join(dir, 'cache')}`];
  const server = new TestProcess(rcloneCommand('serve', 's3', join(dir, 'data'), ...flags), {
    logFile: join(dir, 'rclone.log'),
  });
  defer(scope, () => server.stop('SIGKILL'));
  const s3 = { endpoint: `http://${address}`, region: 'us-east-1', credentialsFile };
  const client = new S3Client(bucket, s3);
  await waitFor('rclone to list its bucket', () => {
    if (!server.isRunning) throw new Error(`rclone has ended:\n${server.tail}`);
    return client.send('ListObjectsV2', {}).then(Boolean, () => false);
  });
  client.close();
  return { bucket, s3, server };
}
