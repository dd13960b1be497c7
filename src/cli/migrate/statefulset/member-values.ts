/** Derives the chart's values from etcd's settings. Settings with no matching chart value are forwarded unchanged. */
import { posix } from 'node:path';
import type { Config } from '../../server/options.js';
import { autoCompactionOf, isDurationAsRevisions } from '../../server/settings/auto-compaction.js';
import { type Finding, note, obstacle } from '../findings.js';
import type { EnvEntry, Mount } from './objects.js';
import { hasSeparateWal } from './rollback-target.js';
import type { Setting, Settings } from './settings.js';
import type { Workload } from './workload.js';

/** Flags that are not forwarded, because the chart sets them or they matter only at bootstrap. */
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
    const peers = this.#checkUrls('peer', config.advertisePeerUrls, config.listenPeerUrls);
    const clients = this.#checkUrls('client', config.advertiseClientUrls, config.listenClientUrls);
    if (peers.domain === undefined || config.advertisePeerUrls.length > 1)
      this.#addObstacle(
        `The peer URL must be the pod's name in its headless Service, but is ${config.advertisePeerUrls}.`,
      );
    const quotaBytes = Number(config.quotaBackendBytes);
    const forwarded = this.etcdSettings.settings.filter(
      ({ flag }) => !chartManagedFlag.test(flag) && (flag !== 'quota-backend-bytes' || quotaBytes < 0),
    );
    const ctl = clients.isSecure ? this.#ctlSettings() : { env: [], isVerified: true };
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
      replaceLostMembers: ctl.isVerified,
      extraArgs: [...this.#walDirArgs(persistence.path ?? ''), ...args],
      extraEnv: [...this.#env(forwarded), ...ctl.env],
      extraVolumeMounts: this.#mounts(forwarded),
    };
  }

  #addObstacle(text: string, ...remedy: string[]): void {
    this.findings.push(obstacle(text, ...remedy));
  }

  #checkSettings(): void {
    const { name, forceNewCluster, listenClientHttpUrls } = this.config;
    if (name !== this.workload.firstPod)
      this.#addObstacle(`Each member must have its pod's name, but the first is named ${name}.`);
    const recovery = this.etcdSettings.variables.get('ETCD_DISASTER_RECOVERY')?.value ?? '';
    if (/^(yes|true|1)$/i.test(recovery) && this.workload.podNames.length > 1)
      this.#addObstacle(
        'Disaster recovery is on, so an old pod that restarts while another member is down may restore a snapshot over its data.',
        "In Bitnami's chart, set disasterRecovery.enabled=false.",
      );
    if (listenClientHttpUrls.length > 0) this.#addObstacle('The chart does not support --listen-client-http-urls.');
    if (forceNewCluster)
      this.#addObstacle('--force-new-cluster is set, so each restart would drop the other members.', 'Remove it.');
  }

  /** Checks that the chart supports the URLs. The returned `domain` follows the pod name in the advertised host. */
  #checkUrls(kind: 'client' | 'peer', advertised: readonly string[], listening: readonly string[]) {
    const port = kind === 'client' ? 2379 : 2380;
    const { firstPod, set } = this.workload;
    const external = listening.filter((url) => !/^unix|\/\/(localhost|127\.0\.0\.1|\[::1\]):/.test(url));
    const scheme = external[0]?.split(':')[0];
    const isSupported = (url: string) => url.startsWith(`${scheme}://`) && url.endsWith(`:${port}`);
    if (external.length === 0 || !external.every(isSupported))
      this.#addObstacle(`The chart serves ${kind}s only on port ${port}, but etcd listens on ${listening}.`);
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
      this.#addObstacle(
        `The data directory "${dataDir}" is not on a volume from a claim template.`,
        'Migrate by a backup: see docs/how-to/moving.md',
      );
      return {};
    }
    const isPerPod = this.etcdSettings.settings.some(
      ({ flag, portable }) => flag === 'data-dir' && portable.includes('$(NAME)'),
    );
    if (location.mount.subPathExpr) this.#addObstacle('The chart does not support subPathExpr for the data directory.');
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

  /** `path` is the data directory on its volume. `quorateutl revert` needs the WAL in its `wal` or `member/wal`. */
  #walDirArgs(path: string): string[] {
    const { dataDir, walDir } = this.config;
    if (walDir === '') return [];
    const isSameMount = this.workload.locate(walDir)?.mount === this.workload.locate(dataDir)?.mount;
    const inner = isSameMount && posix.isAbsolute(walDir) ? posix.relative(dataDir, walDir) : undefined;
    if ((inner === 'wal' || inner === 'member/wal') && hasSeparateWal(this.workload) !== (inner === 'wal'))
      this.#addObstacle(
        'The chart cannot read --wal-dir from the pod template, which going back depends on.',
        `Write --wal-dir=${walDir} in the arguments of etcd's container, and remove ETCD_WAL_DIR, because etcd rejects both.`,
      );
    if (inner === 'member/wal') return [];
    if (inner === 'wal') return [`--wal-dir=${posix.join('/var/lib/quorate', path, inner)}`];
    this.#addObstacle(
      `The chart supports --wal-dir only as ${posix.join(dataDir, 'wal')} on the data volume, but it is ${walDir}.`,
      'Migrate by a backup: see docs/how-to/moving.md',
    );
    return [];
  }

  #compaction() {
    const parsed = autoCompactionOf(this.config);
    // A duration in revision mode means billions of revisions, so etcd effectively never compacts.
    if (!parsed.ok || parsed.value === undefined || isDurationAsRevisions(this.config)) return { mode: 'none' };
    return { mode: parsed.value.mode, retention: this.config.autoCompactionRetention };
  }

  /** Returns the auth values. Looks for the root password in the variables that Bitnami's image uses. */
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

  /** Returns the TLS environment for quoratectl in the chart's hooks and Jobs. */
  #ctlSettings() {
    const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile } = this.config;
    const siblingCa = posix.join(posix.dirname(certFile), 'ca.crt');
    const ca = trustedCaFile || (this.workload.secretAt(siblingCa) ? siblingCa : '');
    const env = {
      ETCDCTL_CERT: clientCertFile || certFile,
      ETCDCTL_KEY: clientKeyFile || keyFile,
      ETCDCTL_CACERT: ca,
      QUORATE_REPLACE_TRUSTED_CA_FILE: trustedCaFile === '' ? ca : '',
      // Force TLS, or quoratectl would ignore SKIP_TLS_VERIFY when no certificate flag is set.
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
          this.#addObstacle(
            `--${flag} names ${path}, which the new pods would not have.`,
            'Mount it from a Secret or a ConfigMap.',
          );
      }
    return [...mounts];
  }
}
