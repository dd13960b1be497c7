// Proves: locations, endpoints and keys are found where AWS's tools find them, and a bucket whose settings were lost is not
// looked for at AWS. No request is sent.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { silentLogger } from '../../base/logger.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import type { S3Options } from '../options.js';
import { awsConfig, defaultRegion } from './aws-config.js';
import { AwsCredentials } from './aws-credentials.js';
import { parseLocation } from './location.js';

const HOME = mkdtempSync(join(tmpdir(), 'quorate-aws-'));
after(() => rmSync(HOME, { recursive: true }));
mkdirSync(join(HOME, '.aws'));
const [configFile, sharedFile] = [join(HOME, '.aws', 'config'), join(HOME, '.aws', 'credentials')];

interface Setup {
  readonly env?: Readonly<Record<string, string>>;
  readonly config?: string | Buffer;
  readonly shared?: string | Buffer;
  readonly options?: S3Options;
  readonly bucket?: string;
}

function arrange({ env, config = '', shared = '' }: Setup): void {
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name];
  Object.assign(process.env, { HOME, AWS_EC2_METADATA_DISABLED: 'true' }, env);
  writeFileSync(configFile, config);
  writeFileSync(sharedFile, shared);
}

async function addressOf(setup: Setup) {
  arrange(setup);
  const config = await awsConfig(setup.bucket ?? 'abc', setup.options ?? {});
  return config.addressIn(config.region ?? defaultRegion);
}

const urlOf = async (setup: Setup) => (await addressOf(setup)).url.href;
const utf16 = (text: string) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le');
const [own, ownUrl] = ['https://own.example', 'https://own.example/abc/'];
const services = `services = s\n[services s]\ns3 =\n  endpoint_url = ${own}\n`;

test("AWS's host names follow the partition, FIPS and dual-stack", async () => {
  const rows: [Setup, string][] = [
    [{}, 'abc.s3.us-east-1.amazonaws.com/'],
    [{ bucket: 'a.b', env: { AWS_REGION: 'cn-north-1' } }, 's3.cn-north-1.amazonaws.com.cn/a.b/'],
    [{ env: { AWS_DEFAULT_REGION: 'eusc-de-east-1' } }, 'abc.s3.eusc-de-east-1.amazonaws.eu/'],
    [{ env: { AWS_USE_FIPS_ENDPOINT: 'True' } }, 'abc.s3-fips.us-east-1.amazonaws.com/'],
    [{ env: { AWS_USE_DUALSTACK_ENDPOINT: 'true' } }, 'abc.s3.dualstack.us-east-1.amazonaws.com/'],
    [{ config: '[default]\ns3 =\n use_dualstack_endpoint = true' }, 'abc.s3.dualstack.us-east-1.amazonaws.com/'],
    [{ config: '[default]\nregion=us-gov-west-1\nuse_fips_endpoint=TRUE' }, 'abc.s3-fips.us-gov-west-1.amazonaws.com/'],
    [{ config: '[default]\nregion=eu-west-1\ns3 =\n  addressing_style = path' }, 's3.eu-west-1.amazonaws.com/abc/'],
  ];
  for (const [setup, url] of rows) equal(await urlOf(setup), `https://${url}`);
  for (const region of ['aws-global', 'fips-us-east-1'])
    equal((await addressOf({ options: { region } })).signingRegion, 'us-east-1');
  await rejects(urlOf({ env: { AWS_REGION: 'cn-north-1', AWS_USE_FIPS_ENDPOINT: 'true' } }), /^BackupError: .*FIPS/);
});

test('each source of an endpoint goes before those above it, and only the option cannot be ignored', async () => {
  const config = '[default]\nendpoint_url = http://profile\n';
  equal(await urlOf({ config }), 'http://profile/abc/');
  const all = { config: config + services };
  equal(await urlOf(all), ownUrl);
  const env = { AWS_ENDPOINT_URL: 'http://general:9000/s3' };
  equal(await urlOf({ ...all, env }), 'http://general:9000/s3/abc/');
  equal(await urlOf({ ...all, env: { ...env, AWS_ENDPOINT_URL_S3: 'http://s3' } }), 'http://s3/abc/');
  const ignoring = { ...all, env: { ...env, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' } };
  const atAws = await urlOf({});
  equal(await urlOf(ignoring), atAws);
  equal(await urlOf({ config: `${config}ignore_configured_endpoint_urls = true` }), atAws);
  equal(
    await urlOf({ ...ignoring, options: { endpoint: own, addressingStyle: 'virtual' } }),
    'https://abc.own.example/',
  );
});

test('virtual addressing keeps the bucket in the path if the endpoint is an IP address', async () => {
  for (const endpoint of ['http://127.0.0.1:9000', 'http://[::1]:9000'])
    equal(await urlOf({ options: { endpoint, addressingStyle: 'virtual' } }), `${endpoint}/abc/`);
});

test('a private store is found however its settings are written', async () => {
  const setups: Setup[] = [
    { config: utf16(`[default]\n${services}`) },
    { config: `[default]\n${services}`, env: { AWS_CONFIG_FILE: '~/.aws/config' } },
    { config: `[default]\n${services}`, env: { AWS_USE_FIPS_ENDPOINT: 'true', AWS_USE_DUALSTACK_ENDPOINT: 'true' } },
    { config: `[profile p]\n${services}`, env: { AWS_DEFAULT_PROFILE: 'p' } },
    { config: `[profile "my p"]\n${services}`, env: { AWS_PROFILE: 'my p' } },
    { config: `[p]\n${services}`, env: { AWS_PROFILE: 'p' } },
    { config: `[ default ]\rENDPOINT_URL: "${own}" # ours` },
    { config: `[default]\nendpoint_url = ${own}\n[profile default]\nregion = r` },
    { config: `[default]\n  s3 =\n    addressing_style = path\n  endpoint_url = ${own}` },
    { config: `[default]\nendpoint_url = http://other\ns3 =\n  signature_version =\n  endpoint_url = ${own}` },
    { config: `[default]\nendpoint_url = ${own}\nservices = missing` },
    { shared: `[default]\nendpoint_url = ${own}` },
  ];
  for (const setup of setups) equal(await urlOf(setup), ownUrl, JSON.stringify(setup));
});

test('AWS is not assumed if the settings that could name another store are lost', async () => {
  const rows: [Setup, RegExp][] = [
    [{ env: { AWS_PROFILE: 'typo' } }, /the profile \[typo\] is missing/],
    [{ env: { AWS_CONFIG_FILE: join(HOME, 'unmounted') } }, /cannot read .*unmounted/],
    [{ config: '[default]\nservices = typo' }, /\[services typo\] is missing/],
    [{ config: `[default]\n${services.replace('  ', '')}` }, /must be indented/],
  ];
  for (const [setup, reason] of rows) {
    await rejects(urlOf(setup), reason);
    equal(await urlOf({ ...setup, options: { endpoint: own } }), ownUrl);
  }
  await rejects(urlOf({ config: Buffer.from('[default]', 'utf16le') }), /save the file as UTF-8/);
  await rejects(urlOf({ config: '[default]\nendpoint_url = own.example' }), /endpoint is invalid/);
});

const profile = (name: string, id: string) =>
  `[${name}]\r\naws_access_key_id = ${id}\r\nAWS_SECRET_ACCESS_KEY=a=b # x\r\n`;
const credentialsIn = (file?: string) => new AwsCredentials(file, 'r', new SecureDialing({}, silentLogger));

test('a named file comes before variables, and those before the profile', async () => {
  const shared = `\ufeff${profile('default', '"A"')}${profile('my other', 'B')}aws_session_token = T\r\n`;
  arrange({ shared, config: profile('default', 'C') });
  deepEqual(await credentialsIn().get(), { accessKeyId: 'A', secretAccessKey: 'a=b' });
  arrange({ shared, env: { AWS_PROFILE: 'my other' } });
  equal((await credentialsIn().get()).sessionToken, 'T');
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'V\n', AWS_SECRET_ACCESS_KEY: 'S' });
  equal((await credentialsIn().get()).accessKeyId, 'V');
  equal((await credentialsIn(sharedFile).get()).accessKeyId, 'B');
  arrange({ env: { AWS_ACCESS_KEY_ID: 'V' } });
  await rejects(credentialsIn().get(), /must both be set/);
});

test('a named file is the only source', async () => {
  arrange({ shared: profile('default', 'A'), config: '[default]\nrole_arn = r\nsource_profile = missing' });
  equal((await credentialsIn(sharedFile).get()).accessKeyId, 'A');
  arrange({ config: profile('default', 'C') });
  await rejects(credentialsIn(sharedFile).get(), /has no aws_access_key_id/);
});

test('keys are read again for each request', async () => {
  arrange({});
  for (const credentials of [credentialsIn(), credentialsIn(sharedFile)]) {
    for (const id of ['first', 'rotated']) {
      writeFileSync(sharedFile, utf16(profile('default', id)));
      equal((await credentials.get()).accessKeyId, id);
    }
  }
});

test('a mistyped URL is not taken for a folder', () => {
  deepEqual(parseLocation('s3://abc//a/b'), { ok: true, value: { kind: 's3', bucket: 'abc', prefix: 'a/b/' } });
  for (const folder of ['backups', '/var/b', 'C:/b', 'C:\\b']) equal(parseLocation(folder).ok, true);
  for (const bad of ['', 's3:/abc', 's3://', 'gs://abc', 'https://abc', 's3://k:s/t@abc', 's3://abc/../x'])
    equal(parseLocation(bad).ok, false, bad);
});
