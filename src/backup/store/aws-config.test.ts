// Proves: locations, endpoints and credentials are found where AWS's tools find them. No request is sent.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { awsConfig, awsCredentials, bucketUrl } from './aws-config.js';
import { parseLocation } from './location.js';

const HOME = mkdtempSync(join(tmpdir(), 'quorate-aws-'));
after(() => rmSync(HOME, { recursive: true }));
mkdirSync(join(HOME, '.aws'));
const credentialsFile = join(HOME, '.aws', 'credentials');
const profile = (name: string, id: string) =>
  `[${name}]\r\naws_access_key_id = ${id}\r\naws_secret_access_key=a=b # x\r\n`;

test('a named file comes before variables, and those before the shared file', () => {
  equal(awsCredentials({}, { HOME }), undefined);
  writeFileSync(credentialsFile, `\ufeff${profile('default', 'A')}${profile('other', 'B')}aws_session_token = T\r\n`);
  const variables = { HOME, AWS_ACCESS_KEY_ID: 'V\n', AWS_SECRET_ACCESS_KEY: 'S' };
  deepEqual(awsCredentials({}, { HOME }), { accessKeyId: 'A', secretAccessKey: 'a=b' });
  equal(awsCredentials({}, { HOME, AWS_PROFILE: 'other' })?.sessionToken, 'T');
  equal(awsCredentials({}, variables)?.accessKeyId, 'V');
  writeFileSync(credentialsFile, profile('default', 'rotated'));
  equal(awsCredentials({ credentialsFile }, variables)?.accessKeyId, 'rotated');
  throws(() => awsCredentials({}, { HOME, AWS_ACCESS_KEY_ID: 'V' }), /must both be set/);
});

test('the bucket is in the host name for AWS, and in the path for other stores', () => {
  writeFileSync(join(HOME, '.aws', 'config'), '[profile p]\nregion = eu-west-1\ns3 =\n  addressing_style = path\n');
  const urlOf = (bucket: string, env: object) => {
    const config = awsConfig({}, { HOME, ...env });
    return bucketUrl(bucket, config, config.region ?? 'us-east-1').href;
  };
  equal(urlOf('abc', {}), 'https://abc.s3.us-east-1.amazonaws.com/');
  equal(urlOf('a.b', { AWS_REGION: 'cn-north-1' }), 'https://s3.cn-north-1.amazonaws.com.cn/a.b/');
  equal(urlOf('abc', { AWS_PROFILE: 'p' }), 'https://s3.eu-west-1.amazonaws.com/abc/');
  equal(urlOf('abc', { AWS_ENDPOINT_URL: 'http://store.example:9000/s3' }), 'http://store.example:9000/s3/abc/');
});

test('a mistyped URL is not taken for a folder', () => {
  deepEqual(parseLocation('s3://abc//a/b'), { ok: true, value: { kind: 's3', bucket: 'abc', prefix: 'a/b/' } });
  for (const folder of ['backups', '/var/b', 'C:/b', 'C:\\b']) equal(parseLocation(folder).ok, true);
  for (const bad of ['', 's3:/abc', 's3://', 'gs://abc', 'https://abc', 's3://k:s/t@abc', 's3://abc/../x'])
    equal(parseLocation(bad).ok, false, bad);
});

test("a role profile in UTF-16 is refused, because AWS's library would skip it and use another identity", () => {
  const env = { HOME, AWS_PROFILE: 'role', AWS_CONFIG_FILE: join(HOME, 'roles') };
  const text = `\ufeff[profile role]\r\nrole_arn = r\r\n${profile('static', 'S')}`;
  writeFileSync(env.AWS_CONFIG_FILE, text, 'utf16le');
  throws(() => awsCredentials({}, env), /roles: save the file as UTF-8 to use role_arn/);
  equal(awsCredentials({}, { ...env, AWS_PROFILE: 'static' })?.accessKeyId, 'S');
  writeFileSync(env.AWS_CONFIG_FILE, text);
  equal(awsCredentials({}, env), undefined);
});

test('quotes around a value are not part of it', () => {
  writeFileSync(credentialsFile, profile('default', '"A"'));
  equal(awsCredentials({ credentialsFile }, {})?.accessKeyId, 'A');
});
