/** An etcd StatefulSet and its related objects. */
import { posix } from 'node:path';
import {
  type Container,
  type Kind,
  type KubernetesObject,
  type Labels,
  type Mount,
  matchesSelector,
  type ObjectOf,
  type Objects,
  type PodSpec,
  type Volume,
} from './objects.js';

/** Where a path of etcd's container is stored. */
export interface VolumePath {
  readonly mount: Mount;
  /** Undefined for a claim template. */
  readonly volume: Volume | undefined;
  /** Relative to the root of the volume. */
  readonly path: string;
}

export class Workload {
  readonly name: string;
  readonly pod: PodSpec;
  readonly labels: Labels;
  readonly podNames: readonly string[];

  constructor(
    readonly objects: Objects,
    readonly set: ObjectOf<'StatefulSet'>,
    readonly etcd: Container,
  ) {
    this.name = set.metadata.name;
    this.pod = set.spec.template.spec;
    this.labels = set.spec.template.metadata?.labels ?? {};
    this.podNames = Array.from({ length: set.spec.replicas ?? 1 }, (_, i) => `${this.name}-${i}`);
  }

  get firstPod(): string {
    return `${this.name}-0`;
  }

  get sidecars(): Container[] {
    return this.pod.containers.filter((container) => container !== this.etcd);
  }

  get services(): ObjectOf<'Service'>[] {
    const isOwn = (matchLabels: Labels = {}) =>
      Object.keys(matchLabels).length > 0 && matchesSelector({ matchLabels }, this.labels);
    return this.objects.all('Service').filter(({ spec }) => isOwn(spec.selector));
  }

  get budgets(): ObjectOf<'PodDisruptionBudget'>[] {
    return this.objects
      .all('PodDisruptionBudget')
      .filter(({ spec }) => spec.selector && matchesSelector(spec.selector, this.labels));
  }

  get policies(): ObjectOf<'NetworkPolicy'>[] {
    return this.objects.all('NetworkPolicy').filter(({ spec }) => matchesSelector(spec.podSelector ?? {}, this.labels));
  }

  /** Finds the volume that holds `path`. Returns undefined if the path is not under a mount. */
  locate(path: string): VolumePath | undefined {
    const [mount] = (this.etcd.volumeMounts ?? [])
      .filter(({ mountPath }) => posix.isAbsolute(path) && !/^\.\.(\/|$)/.test(posix.relative(mountPath, path)))
      .sort((a, b) => b.mountPath.length - a.mountPath.length);
    if (mount === undefined) return undefined;
    const isClaim = this.set.spec.volumeClaimTemplates?.some(({ metadata }) => metadata.name === mount.name);
    const volume = isClaim ? undefined : this.pod.volumes?.find(({ name }) => name === mount.name);
    const relativePath = posix.join(mount.subPath ?? '', posix.relative(mount.mountPath, path));
    return { mount, volume, path: relativePath === '.' ? '' : relativePath };
  }

  /** The entry of a Secret that is mounted at `path`. */
  secretAt(path: string): { readonly name: string; readonly key: string } | undefined {
    const { volume, path: file = '' } = this.locate(path) ?? {};
    const projected = volume?.projected?.sources?.flatMap(({ secret }) => secret ?? []) ?? [];
    for (const { name, items } of volume?.secret ? [{ ...volume.secret, name: volume.secret.secretName }] : projected) {
      const key = items === undefined ? file : items.find((item) => item.path === file)?.key;
      if (key !== undefined && this.objects.dataOf('Secret', name)?.[key] !== undefined) return { name, key };
    }
    return undefined;
  }

  /** The objects that the members, their clients or a rollback need, and that would be deleted with the old release. */
  get retained(): KubernetesObject[] {
    const releaseOf = ({ metadata }: KubernetesObject) => metadata.annotations?.['meta.helm.sh/release-name'];
    const chartOf = ({ metadata }: KubernetesObject) => metadata.labels?.['helm.sh/chart'];
    const { objects, set } = this;
    const jobs = (['CronJob', 'PersistentVolumeClaim', 'Role', 'RoleBinding'] as const)
      .flatMap((kind): KubernetesObject[] => objects.all(kind))
      .filter((object) => chartOf(set) !== undefined && chartOf(object) === chartOf(set));
    const all = [set, ...this.services, ...this.budgets, ...this.policies, ...this.#referenced(), ...jobs];
    return [
      ...[...new Set(all)].filter((object) => releaseOf(set) === undefined || releaseOf(object) === releaseOf(set)),
      // Cluster-scoped objects may be shared, so list only those from the same release or GitOps source.
      ...this.#clusterWide().filter((object) => sourceOf(set) !== undefined && sourceOf(object) === sourceOf(set)),
    ];
  }

  /** The objects outside the namespace that the pods and their claims name. */
  get clusterWideNames(): { readonly kind: Kind; readonly name: string }[] {
    const { objects, set, pod, podNames } = this;
    const templates = set.spec.volumeClaimTemplates ?? [];
    const claims = templates
      .flatMap(({ metadata }) => podNames.map((name) => `${metadata.name}-${name}`))
      .concat(pod.volumes?.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []) ?? [])
      .flatMap((name) => objects.find('PersistentVolumeClaim', name) ?? []);
    const named = (kind: Kind, names: readonly (string | undefined)[]) =>
      [...new Set(names)].flatMap((name) => (name ? { kind, name } : []));
    const classes = [...templates, ...claims].map(({ spec }) => spec.storageClassName);
    // Include all volumes of these storage classes, because a new or replaced member may need an unbound one.
    const spare = objects.all('PersistentVolume').filter(({ spec }) => classes.includes(spec.storageClassName ?? ''));
    return [
      ...named('StorageClass', classes),
      ...named('PersistentVolume', [
        ...claims.map(({ spec }) => spec.volumeName),
        ...spare.map(({ metadata }) => metadata.name),
      ]),
      ...named('PriorityClass', [pod.priorityClassName]),
      ...named('RuntimeClass', [pod.runtimeClassName]),
    ];
  }

  #clusterWide(): KubernetesObject[] {
    return this.clusterWideNames.flatMap(({ kind, name }) => this.objects.find(kind, name) ?? []);
  }

  #referenced(): KubernetesObject[] {
    const { containers, initContainers = [], volumes = [], imagePullSecrets = [], serviceAccountName } = this.pod;
    const all = [...containers, ...initContainers];
    const keys = all.flatMap(({ env = [] }) => env.flatMap(({ valueFrom }) => valueFrom ?? []));
    const sources = all.flatMap(({ envFrom = [] }) => envFrom);
    const projected = volumes.flatMap((volume) => volume.projected?.sources ?? []);
    const secrets = [
      ...volumes.map(({ secret }) => secret && { name: secret.secretName }),
      ...projected.map(({ secret }) => secret),
      ...keys.map(({ secretKeyRef }) => secretKeyRef),
      ...sources.map(({ secretRef }) => secretRef),
      ...imagePullSecrets,
    ];
    const configMaps = [
      ...[...volumes, ...projected].map(({ configMap }) => configMap),
      ...keys.map(({ configMapKeyRef }) => configMapKeyRef),
      ...sources.map(({ configMapRef }) => configMapRef),
    ];
    return [
      ...secrets.map((each) => this.objects.find('Secret', each?.name)),
      ...configMaps.map((each) => this.objects.find('ConfigMap', each?.name)),
      ...volumes.map((each) => this.objects.find('PersistentVolumeClaim', each.persistentVolumeClaim?.claimName)),
      this.objects.find('ServiceAccount', serviceAccountName),
    ].filter((object) => object !== undefined);
  }
}

/** Identifies the Helm release, Argo CD application or Flux Kustomization that an object comes from. */
function sourceOf({ metadata }: KubernetesObject): string | undefined {
  const tags = { ...metadata.labels, ...metadata.annotations };
  const named = (name: string, namespace: string) => tags[name] && `${tags[namespace]}/${tags[name]}`;
  return (
    named('meta.helm.sh/release-name', 'meta.helm.sh/release-namespace') ??
    named('kustomize.toolkit.fluxcd.io/name', 'kustomize.toolkit.fluxcd.io/namespace') ??
    tags['argocd.argoproj.io/tracking-id']?.replace(/:.*/, '') ??
    tags['argocd.argoproj.io/instance'] ??
    tags['app.kubernetes.io/instance']
  );
}

export function etcdContainerOf({ containers }: PodSpec): Container | undefined {
  if (containers.length === 1) return containers[0];
  return (
    containers.find(({ ports }) => ports?.some(({ containerPort }) => containerPort === 2380)) ??
    containers.find(({ name }) => name === 'etcd')
  );
}
