// @ts-check
/** A real S3 store for tests: SeaweedFS from conda-forge, on loopback and with its telemetry off. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { S3Client } from '../../dist/backup/store/s3-client.js';
import { freePort } from '../../dist/net/fixtures/free-ports.js';
import { TestProcess } from './processes.js';
import { condaFolder } from './programs.js';
import { defer, tempDir } from './scope.js';
import { waitFor } from './wait.js';

/** @import { Scope } from './scope.js' */

const weedProgram = () => join(condaFolder('seaweedfs=4.18'), 'weed');

/**
 * Starts a store that checks signatures, and waits until its bucket takes objects.
 *
 * @param {Scope} scope
 */
export async function startSeaweed(scope) {
  const dir = tempDir(scope);
  const [bucket, accessKey, secretKey] = ['backups', 'test-key', 'test/secret+key'];
  const identities = [{ name: 'test', credentials: [{ accessKey, secretKey }], actions: ['Admin'] }];
  writeFileSync(join(dir, 's3.json'), JSON.stringify({ identities }));
  const credentialsFile = join(dir, 'credentials');
  writeFileSync(credentialsFile, `[default]\naws_access_key_id = ${accessKey}\naws_secret_access_key = ${secretKey}\n`);
  mkdirSync(join(dir, 'data'));
  const port = await freePort();
  const ports = [`-s3.port=${port}`, '-s3.port.iceberg=0'];
  for (const name of ['master.port', 'volume.port', 'filer.port']) ports.push(`-${name}=${await freePort()}`);
  for (const name of ['master', 'volume', 'filer', 's3']) ports.push(`-${name}.port.grpc=${await freePort()}`);
  const args = [
    ...[
      'server',
      '-s3',
      '-ip=127.0.0.1',
      '-ip.bind=127.0.0.1',
      '-master.telemetry=false',
      '-master.peers=none',
      ...ports,
    ],
    ...[`-dir=${join(dir, 'data')}`, `-s3.config=${join(dir, 's3.json')}`],
    ...[`-filer.localSocket=${join(dir, 'filer.sock')}`, `-s3.localSocket=${join(dir, 's3.sock')}`],
    ...['-master.volumeSizeLimitMB=1024', '-volume.max=100', '-volume.minFreeSpace=100MiB'],
  ];
  const server = new TestProcess([weedProgram(), ...args], { cwd: dir, logFile: join(dir, 'weed.log') });
  defer(scope, () => server.stop('SIGKILL'));
  const s3 = { endpoint: `http://127.0.0.1:${port}`, region: 'us-east-1', credentialsFile };
  const client = new S3Client(bucket, s3);
  for (const key of ['', 'probe']) {
    await waitFor('SeaweedFS to take objects', async () => {
      if (!server.isRunning) throw new Error(`SeaweedFS has ended:\n${server.tail}`);
      const put =
        key === '' ? client.send('CreateBucket', {}) : client.send('PutObject', { Key: key, Body: Buffer.from(key) });
      return put.then(
        () => true,
        (error) => String(error).includes('BucketAlready'),
      );
    });
  }
  client.close();
  return { bucket, s3, server };
}
