// @ts-check
/** A real kube-apiserver on loopback, without the rest of a control plane. It encrypts what is in `encrypted`. */
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Certificates } from '../certificates.js';
import { freePort } from '../member.js';
import { outputOf, run, TestProcess } from '../processes.js';
import { defer, tempDir } from '../scope.js';
import { waitFor } from '../wait.js';
import { kubernetesPrograms } from './programs.js';

/** @import { Scope } from '../scope.js' */

/**
 * Returns a function that runs kubectl. Its properties tell other programs how to connect.
 *
 * @param {Scope} scope
 * @param {{ etcdUrl: string, encrypted: readonly string[], prefix?: string, flags?: readonly string[] }} options
 */
export async function startApiServer(scope, { etcdUrl, encrypted, prefix = '/registry', flags = [] }) {
  const [programs, port] = [kubernetesPrograms(), await freePort()];
  const certificates = new Certificates(tempDir(scope));
  const serving = certificates.issue('api', { hosts: ['127.0.0.1'] });
  const admin = certificates.issue('admin', { organization: 'system:masters' });
  const [authority, accountKey, encryption] = ['authority.crt', 'accounts.key', 'encryption.json'].map((name) =>
    certificates.path(name),
  );
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(String(accountKey), privateKey.export({ type: 'sec1', format: 'pem' }));
  const providers = [{ aescbc: { keys: [{ name: 'key1', secret: randomBytes(32).toString('base64') }] } }];
  const configuration = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration' };
  writeFileSync(
    String(encryption),
    JSON.stringify({ ...configuration, resources: [{ resources: encrypted, providers }] }),
  );
  const server = new TestProcess([
    join(programs, 'kube-apiserver'),
    ...[`--etcd-servers=${etcdUrl}`, '--bind-address=127.0.0.1', `--secure-port=${port}`],
    ...['--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none', '--service-cluster-ip-range=10.96.0.0/24'],
    ...[`--tls-cert-file=${serving}.crt`, `--tls-private-key-file=${serving}.key`, `--client-ca-file=${authority}`],
    ...[`--service-account-key-file=${accountKey}`, `--service-account-signing-key-file=${accountKey}`],
    ...['--service-account-issuer=https://127.0.0.1', '--disable-admission-plugins=ServiceAccount'],
    ...['--authorization-mode=RBAC', `--encryption-provider-config=${encryption}`],
    `--etcd-prefix=${prefix}`,
    '--feature-gates=CBORServingAndStorage=true',
    ...flags,
  ]);
  defer(scope, () => server.stop('SIGKILL'));
  /** @type {import('../programs.js').Command} */
  const kubectl = [
    join(programs, 'kubectl'),
    ...[
      `--server=https://127.0.0.1:${port}`,
      `--certificate-authority=${authority}`,
      `--cache-dir=${certificates.dir}`,
    ],
    ...[`--client-certificate=${admin}.crt`, `--client-key=${admin}.key`, '--kubeconfig=/dev/null'],
  ];
  await waitFor('kube-apiserver to be ready', async () => {
    if (!server.isRunning) throw new Error(`kube-apiserver is not running:\n${server.tail}`);
    await new Promise((resolve) => setTimeout(resolve, 1000));
    return (await run([...kubectl, 'get', '--raw=/readyz'])).code === 0;
  });
  const access = { server: `https://127.0.0.1:${port}`, authority, admin };
  return Object.assign((/** @type {string[]} */ ...words) => outputOf([...kubectl, ...words]), access);
}
