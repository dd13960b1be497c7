// Proves, against mocks: each of AWS's sources of credentials works, in the documented order, and expired ones are renewed.
// It runs in a network namespace that has only loopback, so that no real metadata service can be reached.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ctlCommand, untilSaved, untilVerified } from '../../harness/backup-places.js';
import { startMember } from '../../harness/member.js';
import { run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { refusal, serve, startBucket } from './mock-bucket.js';

// This may download Node, so it comes first.
const list = commandOf('quorateutl', 'backup', 'list', 's3://bucket/etcd');
if (process.argv[2] !== 'isolated') {
  const inside = [
    'sh',
    '-ec',
    'ip link set lo up; exec "$@"',
    'sh',
    process.execPath,
    import.meta.filename,
    'isolated',
  ];
  process.exit(spawnSync('unshare', ['--map-root-user', '--net', ...inside], { stdio: 'inherit' }).status ?? 1);
}
deepEqual(Object.keys(networkInterfaces()), ['lo']);

const role = 'arn:aws:iam::123456789012:role/backup';
const keys = (id) => `aws_access_key_id=${id}\naws_secret_access_key=hidden\n`;
const signerOf = ({ authorization = '' }) => /Credential=([^/]+)/.exec(authorization)?.[1];

/** A bucket, STS, a pod identity agent and a metadata service. Each access key names its source. */
async function startCloud(t) {
  const dir = tempDir(t);
  const file = (name, text) => {
    writeFileSync(join(dir, name), text);
    return join(dir, name);
  };
  const cloud = { dir, signers: [], revoked: new Set(), lifeMs: 3_600_000, issued: 0, file };
  const issue = (source) => {
    const AccessKeyId = `${source}-${++cloud.issued}`;
    const Expiration = new Date(Date.now() + cloud.lifeMs).toISOString();
    return { AccessKeyId, SecretAccessKey: 'hidden', Token: `token-${AccessKeyId}`, Expiration };
  };
  const sts = ({ headers, body }) => {
    const form = new URLSearchParams(String(body));
    const isWeb = form.get('WebIdentityToken') === 'jwt';
    if (!isWeb && signerOf(headers) !== 'base')
      return [403, `<ErrorResponse>${refusal(403, 'AccessDenied')[1]}</ErrorResponse>`];
    cloud.stsScope = /Credential=([^,]+)/.exec(headers.authorization)?.[1];
    const { Token: SessionToken, ...rest } = issue(isWeb ? 'web' : 'assumed');
    const fields = Object.entries({ ...rest, SessionToken }).map(([name, value]) => `<${name}>${value}</${name}>`);
    const action = form.get('Action');
    return [
      200,
      `<${action}Response><${action}Result><Credentials>${fields.join('')}</Credentials></${action}Result></${action}Response>`,
    ];
  };
  const services = await serve(t, (request) => {
    const { path, headers } = request;
    if (path === '/') return sts(request);
    if (path === '/federation/credentials') {
      if (headers['x-amz-sso_bearer_token'] !== 'login') return [401, '{}'];
      const { AccessKeyId: accessKeyId, Token: sessionToken, Expiration } = issue('sso');
      const expiration = Date.parse(Expiration);
      return [
        200,
        JSON.stringify({ roleCredentials: { accessKeyId, secretAccessKey: 'hidden', sessionToken, expiration } }),
      ];
    }
    if (path === '/pod') return headers.authorization === 'pod-token' ? [200, JSON.stringify(issue('pod'))] : [403];
    if (path === '/latest/api/token') return [200, 'session'];
    if (headers['x-aws-ec2-metadata-token'] !== 'session') return [401];
    return [200, path.endsWith('/backup') ? JSON.stringify(issue('instance')) : 'backup'];
  });
  const { endpoint } = await startBucket(t, ({ headers }) => {
    const signer = signerOf(headers);
    if (signer.includes('-') && headers['x-amz-security-token'] !== `token-${signer}`)
      return refusal(400, 'InvalidToken');
    if (cloud.revoked.has(signer)) return refusal(400, 'ExpiredToken');
    cloud.signers.push(signer);
  });
  const base = {
    HOME: dir,
    AWS_ENDPOINT_URL_S3: endpoint,
    AWS_ENDPOINT_URL_STS: services,
    AWS_ENDPOINT_URL_SSO: services,
    AWS_EC2_METADATA_SERVICE_ENDPOINT: services,
  };
  const program = file(
    'program.json',
    JSON.stringify({ Version: 1, AccessKeyId: 'program', SecretAccessKey: 'hidden' }),
  );
  // Each goes before those above it.
  const sources = {
    instance: { AWS_EC2_METADATA_DISABLED: 'false' },
    pod: {
      AWS_CONTAINER_CREDENTIALS_FULL_URI: `${services}/pod`,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file('pod', 'pod-token'),
    },
    web: { AWS_ROLE_ARN: role, AWS_WEB_IDENTITY_TOKEN_FILE: file('jwt', 'jwt') },
    program: { AWS_CONFIG_FILE: file('process', `[default]\ncredential_process=cat ${program}\n`) },
    assumed: {
      AWS_PROFILE: 'p',
      AWS_CONFIG_FILE: file('role', `[profile p]\nrole_arn=${role}\nsource_profile=b\n[profile b]\n${keys('base')}`),
    },
    shared: { AWS_PROFILE: 'q', AWS_SHARED_CREDENTIALS_FILE: file('shared', `[q]\n${keys('shared')}`) },
    variable: { AWS_ACCESS_KEY_ID: 'variable', AWS_SECRET_ACCESS_KEY: 'hidden' },
  };
  return Object.assign(cloud, { base, sources });
}

test('each source is used in its turn, and keys do not load the libraries for roles', async (t) => {
  const { base, sources, signers } = await startCloud(t);
  const env = { ...base, NODE_DEBUG: 'module' };
  for (const [name, variables] of Object.entries(sources)) {
    const { code, stderr } = await run(list, { env: Object.assign(env, variables) });
    equal(code, 0, `${name}: ${stderr.slice(-1000)}`);
    equal(signers.at(-1).split('-')[0], name);
    equal(
      /credential-provider-(imds|http|ini|web-identity)/.test(stderr),
      !['shared', 'variable'].includes(name),
      name,
    );
  }
});

test("a profile's role goes before its keys, in any file and encoding", async (t) => {
  const { base, signers, file, dir } = await startCloud(t);
  const assuming = `[default]\nrole_arn=${role}\nsource_profile=default\n`;
  const withKeys = file('with-keys', assuming + keys('base'));
  const web = `[default]\nrole_arn=${role}\nweb_identity_token_file=${file('jwt', 'jwt')}\n${keys('base')}`;
  const sso = '[default]\nsso_session=s\nsso_account_id=1\nsso_role_name=r\n';
  const session = '[sso-session s]\nsso_region=us-east-1\nsso_start_url=https://sso.example\n';
  mkdirSync(join(dir, '.aws/sso/cache'), { recursive: true });
  const login = { accessToken: 'login', expiresAt: new Date(Date.now() + 3_600_000) };
  file(`.aws/sso/cache/${createHash('sha1').update('s').digest('hex')}.json`, JSON.stringify(login));
  const utf16 = (name, text) => file(name, Buffer.from(`\ufeff${text}`, 'utf16le'));
  for (const [source, variables, ...flags] of [
    ['assumed', { AWS_CONFIG_FILE: withKeys }],
    ['assumed', {}, `--s3-credentials-file=${withKeys}`],
    [
      'assumed',
      { AWS_CONFIG_FILE: utf16('a', assuming), AWS_SHARED_CREDENTIALS_FILE: utf16('b', `[default]\n${keys('base')}`) },
    ],
    ['web', { AWS_CONFIG_FILE: file('web', web) }],
    ['sso', { AWS_CONFIG_FILE: utf16('sso', sso + session) }],
  ]) {
    const { code, stderr } = await run([...list, ...flags], { env: { ...base, ...variables } });
    equal(code, 0, stderr);
    deepEqual([...new Set(signers.splice(0).map((signer) => signer.split('-')[0]))], [source]);
  }
});

test("a variable's region goes before the profile's for STS too", async (t) => {
  const cloud = await startCloud(t);
  const config = `[default]\nregion=us-west-2\nrole_arn=${role}\nsource_profile=default\n${keys('base')}`;
  await run(list, { env: { ...cloud.base, AWS_CONFIG_FILE: cloud.file('config', config), AWS_REGION: 'eu-west-1' } });
  match(cloud.stsScope, /\/eu-west-1\/sts\//);
});

test("a profile whose source fails does not fall back on the instance's role", async (t) => {
  const { base, sources, signers, file } = await startCloud(t);
  for (const [settings, why] of [
    [`role_arn=${role}\nsource_profile=typo`, /\[typo\]/],
    ['credential_process=false', /credential_process failed/],
  ]) {
    const env = { ...base, ...sources.instance, AWS_CONFIG_FILE: file('config', `[default]\n${settings}`) };
    match((await run(list, { env })).stderr, why);
  }
  deepEqual(signers, []);
});

test('every program finds the store and STS in a services section', async (t) => {
  const { base, file, dir, signers } = await startCloud(t);
  const config = [
    `[default]\nservices=own\nrole_arn=${role}\nsource_profile=default\n${keys('base')}[services own]`,
    `s3=\n  endpoint_url=${base.AWS_ENDPOINT_URL_S3}`,
    `sts=\n  endpoint_url=${base.AWS_ENDPOINT_URL_STS}`,
  ];
  const env = { HOME: dir, AWS_CONFIG_FILE: file('services', config.join('\n')) };
  const member = await startMember(t, { flags: ['--backup-to=s3://bucket/etcd', '--backup-verify-interval=1s'], env });
  await untilVerified(member);
  for (const command of [
    commandOf('quorateutl', 'backup', 'fetch', 's3://bucket/etcd', join(dir, 'fetched.db')),
    ctlCommand(member, 'backup', 'restore', 's3://bucket/etcd', '--prefix='),
  ]) {
    const { code, stderr } = await run(command, { env });
    equal(code, 0, stderr);
  }
  ok(signers.every((signer) => signer.startsWith('assumed-')));
});

test('a source that fails is named', async (t) => {
  const { base, sources, file } = await startCloud(t);
  for (const [variables, why] of [
    [{}, /Metadata Service access disabled/],
    [
      { AWS_CONFIG_FILE: file('failing', '[default]\ncredential_process=false --token hidden\n') },
      /credential_process failed/,
    ],
    [{ AWS_PROFILE: 'typo' }, /\[typo\]/],
    [{ ...sources.web, AWS_WEB_IDENTITY_TOKEN_FILE: file('other', 'other') }, /AccessDenied: refused/],
    [
      { ...sources.pod, AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file('other', 'other') },
      /agent at \w+_FULL_URI returned none/,
    ],
  ]) {
    const { code, stderr } = await run(list, { env: { ...base, ...variables } });
    equal(code, 1);
    match(stderr, /^Error: no credentials for S3: .*\n$/);
    match(stderr, why);
    doesNotMatch(stderr, /hidden/);
  }
});

for (const source of ['web', 'pod', 'instance']) {
  test(`a member renews credentials that expire or are revoked: ${source}`, async (t) => {
    const cloud = await startCloud(t);
    cloud.lifeMs = 20_000;
    const flags = ['--backup-to=s3://bucket/etcd', '--backup-interval=100ms', '--backup-verify-interval=0'];
    const member = await startMember(t, { flags, env: { ...cloud.base, ...cloud.sources[source] } });
    await untilSaved(member);
    cloud.lifeMs = 3_600_000;
    const shortLived = cloud.issued;
    await waitFor('new credentials', () => Number(cloud.signers.at(-1).split('-')[1]) > shortLived);
    for (const signer of cloud.signers) cloud.revoked.add(signer);
    await member.connect().put('a', '1');
    await untilSaved(member);
    ok(cloud.issued < shortLived + 10, 'credentials are kept while they are valid');
    equal(await member.metric('quorate_backup_failures_total'), 0);
    doesNotMatch(member.process.stderr, /hidden|^[^{\n]/m);
    await member.stop();
    member.flags = [...flags, '--backup-verify-interval=1s'];
    await member.start().ready();
    await untilVerified(member);
  });
}
