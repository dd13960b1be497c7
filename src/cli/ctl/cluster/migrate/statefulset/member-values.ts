/** The chart's values that follow from etcd's settings. Settings without a value of their own are passed on unchanged. */
import { posix } from 'node:path';
import type { Config } from '../../../../server/options.js';
import { autoCompactionOf, isDurationAsRevisions } from '../../../../server/settings/auto-compaction.js';
import { type Finding, note, obstacle } from '../findings.js';
import type { EnvEntry, Mount } from './objects.js';
import { hasSeparateWal } from './rollback-target.js';
import type { Setting, Settings } from './settings.js';
import type { Workload } from './workload.js';

/** The chart sets these itself, or they matter only at a cluster's first start. */
const chartManagedFlag =
  /^(name|(data|wal)-dir|listen-(client|peer|metrics)-urls|advertise-client-urls|initial-(cluster|advertise).*|discovery.*|auto-compaction-.*)$/;

export class MemberValues {
  readonly findings: Finding[] = [];

  constructor(
    readonly workload: Workload,
    readonly etcdSettings: Settings,
    readonly config: Config,
  ) {}

  /** Call this once, because it adds to `findings`. */
  values() {
    const { config } = this;
    this.#checkSettings();
    const peers = this.#address('peer', config.advertisePeerUrls, config.listenPeerUrls);
    const clients = this.#address('client', config.advertiseClientUrls, config.listenClientUrls);
    if (peers.domain === undefined || config.advertisePeerUrls.length > 1)
      this.#block(`The peer URL must be the pod's name in its headless Service, but is ${config.advertisePeerUrls}.`);
    const quotaBytes = Number(config.quotaBackendBytes);
    const forwarded = this.etcdSettings.settings.filter(
      ({ flag }) => !chartManagedFlag.test(flag) && (flag !== 'quota-backend-bytes' || quotaBytes < 0),
    );
    const tools = clients.isSecure ? this.#toolSettings() : { env: [], isVerified: true };
    const persistence = this.#persistence();
    const args = forwarded
      .filter(({ entry }) => entry === undefined)
      .map(({ flag, portable }) => `--${flag}=${portable}`);
    return {
      peerDomain: peers.domain,
      clientDomain: clients.domain ?? peers.domain,
      persistence,
      compaction: this.#compaction(),
      quotaBackendBytes: quotaBytes < 0 ? 'auto' : quotaBytes,
      tls: { custom: { clients: clients.isSecure, peers: peers.isSecure } },
      auth: this.#auth(),
      replaceLostMembers: tools.isVerified,
      extraArgs: [...this.#logArgs(persistence.path ?? ''), ...args],
      extraEnv: [...this.#env(forwarded), ...tools.env],
      extraVolumeMounts: this.#mounts(forwarded),
    };
  }

  #block(text: string, ...remedy: string[]): void {
    this.findings.push(obstacle(text, ...remedy));
  }

  #checkSettings(): void {
    const { name, forceNewCluster, listenClientHttpUrls } = this.config;
    if (name !== this.workload.firstPod)
      this.#block(`Each member must have its pod's name, but the first is named ${name}.`);
    const recovery = this.etcdSettings.variables.get('ETCD_DISASTER_RECOVERY')?.value ?? '';
    if (/^(yes|true|1)$/i.test(recovery) && this.workload.podNames.length > 1)
      this.#block(
        'Disaster recovery is on, so an old pod that restarts while another member is down may restore a snapshot over its data.',
        "In Bitnami's chart, set disasterRecovery.enabled=false.",
      );
    if (listenClientHttpUrls.length > 0) this.#block('The chart does not support --listen-client-http-urls.');
    if (forceNewCluster)
      this.#block('--force-new-cluster is set, so each restart would drop the other members.', 'Remove it.');
  }

  /** `domain` is what follows the pod's name in its URL. */
  #address(kind: 'client' | 'peer', advertised: readonly string[], listening: readonly string[]) {
    const port = kind === 'client' ? 2379 : 2380;
    const { firstPod, set } = this.workload;
    const external = listening.filter((url) => !/^unix|\/\/(localhost|127\.0\.0\.1|\[::1\]):/.test(url));
    const scheme = external[0]?.split(':')[0];
    const isSupported = (url: string) => url.startsWith(`${scheme}://`) && url.endsWith(`:${port}`);
    if (external.length === 0 || !external.every(isSupported))
      this.#block(`The chart serves ${kind}s only on port ${port}, but etcd listens on ${listening}.`);
    const own = advertised
      .filter(isSupported)
      .map((url) => url.slice(`${scheme}://`.length, -`:${port}`.length))
      .find((host) => `${host}.`.startsWith(`${firstPod}.${set.spec.serviceName}.`));
    return { isSecure: scheme === 'https', domain: own?.slice(firstPod.length + 1) };
  }

  #persistence() {
    const { dataDir } = this.config;
    const { objects, set, firstPod } = this.workload;
    const location = this.workload.locate(dataDir);
    const template = set.spec.volumeClaimTemplates?.find(({ metadata }) => metadata.name === location?.mount.name);
    if (location === undefined || template === undefined) {
      this.#block(
        `The data directory "${dataDir}" is not on a volume from a claim template.`,
        'Migrate by a backup: see docs/how-to/moving.md',
      );
      return {};
    }
    const isPerPod = this.etcdSettings.settings.some(
      ({ flag, portable }) => flag === 'data-dir' && portable.includes('$(NAME)'),
    );
    if (location.mount.subPathExpr) this.#block('The chart does not support subPathExpr for the data directory.');
    const claimName = template.metadata.name;
    // The claim may have grown since it was created.
    const claim = objects.find('PersistentVolumeClaim', `${claimName}-${firstPod}`) ?? template;
    const { storageClassName } = template.spec;
    return {
      claimName,
      path: isPerPod ? location.path.replaceAll(firstPod, '$(NAME)') : location.path,
      size: claim.spec.resources?.requests?.storage,
      storageClass: storageClassName === '' ? '-' : storageClassName,
    };
  }

  /** `path` locates the data directory on its volume. `quorateutl revert` finds only `wal` and `member/wal` in it. */
  #logArgs(path: string): string[] {
    const { dataDir, walDir } = this.config;
    if (walDir === '') return [];
    const isSameMount = this.workload.locate(walDir)?.mount === this.workload.locate(dataDir)?.mount;
    const inner = isSameMount && posix.isAbsolute(walDir) ? posix.relative(dataDir, walDir) : undefined;
    if ((inner === 'wal' || inner === 'member/wal') && hasSeparateWal(this.workload) !== (inner === 'wal'))
      this.#block(
        'The chart cannot read --wal-dir from the pod template, which going back depends on.',
        `Write --wal-dir=${walDir} in the arguments of etcd's container, and remove ETCD_WAL_DIR, because etcd rejects both.`,
      );
    if (inner === 'member/wal') return [];
    if (inner === 'wal') return [`--wal-dir=${posix.join('/var/lib/quorate', path, inner)}`];
    this.#block(
      `The chart supports --wal-dir only as ${posix.join(dataDir, 'wal')} on the data volume, but it is ${walDir}.`,
      'Migrate by a backup: see docs/how-to/moving.md',
    );
    return [];
  }

  #compaction() {
    const parsed = autoCompactionOf(this.config);
    // etcd never reaches a retention of billions of revisions.
    if (!parsed.ok || parsed.value === undefined || isDurationAsRevisions(this.config)) return { mode: 'none' };
    return { mode: parsed.value.mode, retention: this.config.autoCompactionRetention };
  }

  /** Finds root's password where Bitnami's image takes it from. */
  #auth() {
    const { variables } = this.etcdSettings;
    const file = variables.get('ETCD_ROOT_PASSWORD_FILE')?.value;
    const secret = file
      ? this.workload.secretAt(file)
      : variables.get('ETCD_ROOT_PASSWORD')?.entry.valueFrom?.secretKeyRef;
    if (secret !== undefined)
      return { enabled: true, existing: true, rootPasswordSecret: { name: secret.name, key: secret.key } };
    this.findings.push(
      note(
        "No Secret with root's password was found.",
        'If the cluster has users, set auth.enabled and auth.rootPasswordSecret in the values.',
      ),
    );
    return { existing: true };
  }

  /** How quoratectl reaches the members, in the chart's hooks and Jobs. */
  #toolSettings() {
    const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile } = this.config;
    const siblingCa = posix.join(posix.dirname(certFile), 'ca.crt');
    const ca = trustedCaFile || (this.workload.secretAt(siblingCa) ? siblingCa : '');
    const env = {
      ETCDCTL_CERT: clientCertFile || certFile,
      ETCDCTL_KEY: clientKeyFile || keyFile,
      ETCDCTL_CACERT: ca,
      QUORATE_REPLACE_TRUSTED_CA_FILE: trustedCaFile === '' ? ca : '',
      // Without a certificate flag, quoratectl would ignore the second variable.
      ETCDCTL_INSECURE_TRANSPORT: ca === '' ? 'false' : '',
      ETCDCTL_INSECURE_SKIP_TLS_VERIFY: ca === '' ? 'true' : '',
    };
    if (ca === '')
      this.findings.push(
        note(
          "No CA is known for the members' certificates. The chart's hooks will not verify them, and lost members will not replace themselves.",
          'To avoid that, add the CA to the Secret with the certificate, as ca.crt.',
        ),
      );
    return {
      isVerified: ca !== '',
      env: Object.entries(env).flatMap(([name, value]) => (value ? { name, value } : [])),
    };
  }

  #env(forwarded: readonly Setting[]): EnvEntry[] {
    const own = forwarded.flatMap(({ entry, portable }) =>
      entry?.valueFrom ? entry : entry ? { name: entry.name, value: portable } : [],
    );
    const isUsed = (name: string) =>
      forwarded.some(({ entry, portable }) => entry?.name !== name && portable.includes(`$(${name})`));
    const used = [...this.etcdSettings.variables]
      .filter(([name]) => name !== 'NAME' && isUsed(name))
      .map(([, { entry }]) => entry);
    return [...new Set([...used, ...own.reverse()])];
  }

  /** The mounts that hold the files which the settings name, such as certificates and the keys of tokens. */
  #mounts(forwarded: readonly Setting[]): Mount[] {
    const mounts = new Set<Mount>();
    for (const { flag, value } of forwarded)
      for (const [, path = ''] of value.matchAll(/(?:^|[=,])(\/(?!dev\/)[^,]+)/g)) {
        const { mount, volume } = this.workload.locate(path) ?? {};
        if (mount && volume && volume.emptyDir === undefined && !mount.subPathExpr) mounts.add(mount);
        else
          this.#block(
            `--${flag} names ${path}, which the new pods would not have.`,
            'Mount it from a Secret or a ConfigMap.',
          );
      }
    return [...mounts];
  }
}
