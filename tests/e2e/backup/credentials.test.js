// Proves, against mocks: each of AWS's sources of credentials works, in the documented order, and expired ones are renewed.
// It runs in a network namespace that has only loopback, so that no real metadata service can be reached.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { untilSaved, untilVerified } from '../../harness/backup-places.js';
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
const signerOf = ({ authorization = '' }) => /Credential=([^/]+)/.exec(authorization)?.[1];

/** A bucket, STS, a pod identity agent and a metadata service. Each access key names its source. */
async function startCloud(t) {
  const dir = tempDir(t);
  const file = (name, text) => {
    writeFileSync(join(dir, name), text);
    return join(dir, name);
  };
  const cloud = { signers: [], revoked: new Set(), lifeMs: 3_600_000, issued: 0, file };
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
    AWS_EC2_METADATA_SERVICE_ENDPOINT: services,
  };
  const program = file(
    'program.json',
    JSON.stringify({ Version: 1, AccessKeyId: 'program', SecretAccessKey: 'hidden' }),
  );
  const keys = (id) => `aws_access_key_id=${id}\naws_secret_access_key=hidden\n`;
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
    shared: { AWS_SHARED_CREDENTIALS_FILE: file('shared', `[p]\n${keys('shared')}`) },
    variable: { AWS_ACCESS_KEY_ID: 'variable', AWS_SECRET_ACCESS_KEY: 'hidden' },
  };
  return Object.assign(cloud, { base, sources });
}

test('each source is used in its turn, and static credentials do not load the library', async (t) => {
  const { base, sources, signers } = await startCloud(t);
  const env = { ...base, NODE_DEBUG: 'module' };
  for (const [name, variables] of Object.entries(sources)) {
    const { code, stderr } = await run(list, { env: Object.assign(env, variables) });
    equal(code, 0, `${name}: ${stderr.slice(-1000)}`);
    equal(signers.at(-1).split('-')[0], name);
    equal(/aws-credentials|@aws-sdk/.test(stderr), !['shared', 'variable'].includes(name), name);
  }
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
