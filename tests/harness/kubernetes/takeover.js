// @ts-check
/** An etcd in the layout of Bitnami's chart, and a user who follows `docs/how-to/takeover.md` word for word. */
import { generateKeyPairSync } from 'node:crypto';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellWord } from '../../../dist/base/text/shell-word.js';
import { Certificates } from '../certificates.js';
import { shellBlocksOf } from '../manual.js';
import { outputOf } from '../processes.js';
import { commandOf, root } from '../programs.js';
import { tempDir } from '../scope.js';

/** @import { Scope } from '../scope.js' */
/** @import { ControlPlane } from './control-plane.js' */

/** `OLD_CHART` may name a copy of Bitnami's chart, which takes the same values. Its image is still not run. */
export const oldChart = process.env.OLD_CHART ?? fileURLToPath(new URL('etcd-chart', import.meta.url));
export const newChart = join(root, 'deploy', 'helm', 'quorate');
export const rootPassword = 'root secret';

/**
 * The values of the old chart. The probes are those that work without the scripts of Bitnami's image.
 *
 * @param {{ replicas: number, tag: string, hasTls: boolean, env?: Record<string, string> }} options
 */
export function oldValues({ replicas, tag, hasTls, env = {} }) {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const tls = { secureTransport: hasTls, enableAuthentication: hasTls, existingSecret: 'etcd-certs' };
  return {
    fullnameOverride: 'etcd',
    replicaCount: replicas,
    global: { security: { allowInsecureImages: true } },
    image: { registry: 'registry.example.com', repository: 'etcd', tag },
    auth: { rbac: { rootPassword }, token: { ttl: '2h' }, client: tls, peer: tls },
    tokenKey: privateKey.export({ type: 'pkcs1', format: 'pem' }),
    metrics: { useSeparateEndpoint: true },
    livenessProbe: { enabled: false },
    customReadinessProbe: { httpGet: { path: '/health', port: 9090 }, periodSeconds: 5, timeoutSeconds: 10 },
    extraEnvVars: Object.entries(env).map(([name, value]) => ({ name, value })),
  };
}

/**
 * Returns the members' Secret, whose certificate has only full names, and a client's options.
 *
 * @param {Scope} scope
 * @param {string} namespace
 */
export function oldCertificates(scope, namespace) {
  const certificates = new Certificates(tempDir(scope));
  const domain = `${namespace}.svc.cluster.local`;
  certificates.issue('member', { hosts: [`*.etcd-headless.${domain}`, `etcd.${domain}`] });
  const read = (/** @type {string} */ name) => readFileSync(certificates.path(name), 'utf8');
  return {
    secret: { 'cert.pem': read('member.crt'), 'key.pem': read('member.key'), 'ca.crt': read('authority.crt') },
    client: { tls: certificates.client('good'), serverName: `etcd.${domain}` },
  };
}

export class Guide {
  /** The name of etcd in the values of the chart in `parent/`, if it is a subchart of that. */
  subchart = '';
  #blocks = shellBlocksOf('takeover.md');
  #env;
  #namespace;

  /**
   * @param {Scope} scope
   * @param {ControlPlane} plane
   * @param {string} namespace
   */
  constructor(scope, plane, namespace) {
    this.dir = tempDir(scope);
    this.#namespace = namespace;
    copyFileSync(plane.env.KUBECONFIG, join(this.dir, 'kubeconfig'));
    const quoratectl = `#!/bin/sh\nexec ${commandOf('quoratectl').map(shellWord).join(' ')} "$@"\n`;
    writeFileSync(join(this.dir, 'quoratectl'), quoratectl, { mode: 0o755 });
    this.#env = {
      ...{ KUBECONFIG: join(this.dir, 'kubeconfig'), HOME: this.dir, PATH: `${this.dir}:${process.env.PATH}` },
      ...{ OLD_CHART: oldChart, PARENT_CHART: join(this.dir, 'parent') },
    };
  }

  /**
   * Runs a block of commands, after those that set the variables. Rejects if it fails.
   *
   * @param {string} heading
   * @param {number} index
   */
  follow(heading, index = 0) {
    return this.shell(this.blockOf(heading, index));
  }

  /**
   * @param {string} heading
   * @param {number} index
   */
  blockOf(heading, index) {
    const block = this.#blocks.get(heading)?.[index];
    if (block === undefined) throw new Error(`the guide has no block ${index} under "${heading}"`);
    return block;
  }

  /** @param {string} script */
  shell(script) {
    const prepare = this.#blocks.get('Prepare')?.[0]?.replace('=shop', `=${this.#namespace}`);
    const parent = this.subchart && `SUB=${this.subchart} OLD_CHART=$PARENT_CHART`;
    const all = `{ ${prepare} } > /dev/null\nCHART=${shellWord(newChart)} ${parent}\n${script}`;
    return outputOf(['bash', '-c', all], { cwd: this.dir, env: this.#env, timeoutMs: 1_800_000 });
  }

  /** @param {object} values */
  installOld(values) {
    writeFileSync(join(this.dir, 'installed.json'), JSON.stringify(values));
    return this.shell('helm install $OLD $OLD_CHART -f installed.json');
  }
}
