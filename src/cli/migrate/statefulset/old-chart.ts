/**
 * Decides whether the old chart can safely adopt the pods again in a rollback. It compares the entire StatefulSet that
 * the chart renders with the one that ran, so it does not matter how a difference came about: by `kubectl`, by
 * `--reuse-values`, or by another version of the chart.
 */
import { shellWord } from '../../../base/text/shell-word.js';
import { type Finding, obstacle } from '../findings.js';
import { type Difference, differences } from './differences.js';
import { objectsOfOldRelease } from './helm-releases.js';
import {
  type Container,
  isReady,
  matchesSelector,
  type ObjectOf,
  type Objects,
  type PodSpec,
  type PodTemplate,
  referenceTo,
} from './objects.js';
import { etcdContainerOf } from './workload.js';

export interface Rollback {
  readonly live: Objects;
  readonly rendered: Objects;
  /** Contains the StatefulSet as it was before the move. */
  readonly saved: Objects;
  /** The fields that may differ, including their subfields. */
  readonly accepted: readonly string[];
}

type StatefulSet = ObjectOf<'StatefulSet'>;

export function* rollbackFindings({ live, rendered, saved, accepted }: Rollback, name: string): Generator<Finding> {
  const next = rendered.find('StatefulSet', name);
  if (next?.spec?.template?.spec?.containers === undefined)
    return yield obstacle(`The old chart renders no StatefulSet ${name}.`, 'Check the chart and its values.');
  const old = saved.find('StatefulSet', name);
  if (old?.spec?.template?.spec === undefined)
    return yield obstacle(`The file of --old-statefulset has no StatefulSet ${name}.`);
  const pods = live.all('Pod').filter(({ metadata }) => metadata.name.replace(/-\d+$/, '-') === `${name}-`);
  // The StatefulSet may be missing, if an earlier attempt deleted it and then failed.
  const set = live.find('StatefulSet', name);
  if (set === undefined && pods.length === 0)
    return yield obstacle(`The input has neither the StatefulSet ${name} nor its pods.`);
  if ([set?.spec.template.spec, ...pods.map((pod) => pod.spec)].some(runsQuorate))
    return yield obstacle(
      'Not all pods have gone back to etcd, which cannot read the data of Quorate.',
      'Go back first.',
    );
  const unready = [...unreadyFindings(set ?? old, pods)];
  if (unready.length > 0) return yield* unready;
  const templates = runningTemplates(live, pods, old);
  if (templates === undefined) return yield obstacle('The input lacks the ControllerRevision of a pod.');

  yield* adoptionFindings(next, pods);
  for (const { spec } of templates) yield* dataFindings(live, rendered, spec);
  const specOf = ({ spec }: StatefulSet, template: PodTemplate) => ({
    ...spec,
    replicas: undefined,
    template: withoutVolatileFields(template),
  });
  const found = [
    ...templates.flatMap(({ spec }) => [...keyDifferences(live, rendered, spec)]),
    ...templates.flatMap((each) => differences(specOf(old, each), specOf(next, next.spec.template), 'spec')),
    ...applicationDifferences(live, rendered, next),
  ];
  const isAccepted = (path: string) =>
    accepted.some((each) => path === each || path.startsWith(`${each}.`) || path.startsWith(`${each}[`));
  yield* found.filter(({ path }) => !isAccepted(path)).map(differenceFinding);
  const retained = new Set(rendered.items.map(referenceTo));
  const owned = [old, next].flatMap((each) => objectsOfOldRelease(live, each, name));
  for (const reference of new Set(owned.map(referenceTo)))
    if (!retained.has(reference) && !accepted.includes(reference))
      yield obstacle(
        `The old chart would delete ${reference}.`,
        `Correct its values or its version, or add ${shellWord(`--accept=${reference}`)}`,
      );
}

const runsQuorate = (spec: PodSpec | undefined): boolean =>
  spec?.containers.some(({ command }) => command?.[0] === 'quorate') === true;

function* unreadyFindings({ metadata, spec }: StatefulSet, pods: readonly ObjectOf<'Pod'>[]): Generator<Finding> {
  for (let i = 0; i < (spec.replicas ?? 1); i++)
    if (!pods.some((pod) => pod.metadata.name === `${metadata.name}-${i}`))
      yield obstacle(`The pod ${metadata.name}-${i} is missing.`, 'Find out why, and wait until it is ready.');
  for (const pod of pods) if (!isReady(pod)) yield obstacle(`The pod ${pod.metadata.name} is not ready.`);
}

/**
 * The templates that the pods were made from, without what Quorate's chart has added. They may be newer than the saved one,
 * and Kubernetes keeps them when the StatefulSet is deleted without its pods.
 */
function runningTemplates(
  live: Objects,
  pods: readonly ObjectOf<'Pod'>[],
  old: StatefulSet,
): PodTemplate[] | undefined {
  const templates: PodTemplate[] = [];
  for (const revision of new Set(pods.map(({ metadata }) => metadata.labels?.['controller-revision-hash']))) {
    const template = live.find('ControllerRevision', revision)?.data.spec.template;
    if (template === undefined) return undefined;
    const initContainers = template.spec.initContainers?.filter(({ command }) => command?.[0] !== 'quorateutl') ?? [];
    const imagePullSecrets = old.spec.template.spec.imagePullSecrets ?? [];
    templates.push({ ...template, spec: { ...template.spec, initContainers, imagePullSecrets } });
  }
  return templates;
}

/** Reports replica and selector mismatches. `--accept` cannot waive them, because they would orphan members. */
function* adoptionFindings({ spec }: StatefulSet, pods: readonly ObjectOf<'Pod'>[]): Generator<Finding> {
  const { replicas = 1, selector = {} } = spec;
  if (replicas !== pods.length)
    yield obstacle(
      `The old chart would run ${replicas} pods, but there are ${pods.length}.`,
      'Set that in the values of the old chart.',
    );
  if (!pods.every(({ metadata }) => matchesSelector(selector, metadata.labels ?? {})))
    yield obstacle(
      'The selector of the old chart does not select the running pods.',
      'Use the version of the chart that was installed.',
    );
}

/** Strips the fields that differ between two renders of the same chart with the same values. */
function withoutVolatileFields({ metadata, spec }: PodTemplate) {
  const annotations = Object.entries(metadata?.annotations ?? {}).filter(
    ([key]) => !key.startsWith('checksum/') && key !== 'kubectl.kubernetes.io/restartedAt',
  );
  // Bitnami's chart sets this by whether Helm installs or upgrades. A member that has data ignores it.
  const withoutState = (container: Container) => ({
    ...container,
    env: container.env?.filter(({ name }) => name !== 'ETCD_INITIAL_CLUSTER_STATE'),
  });
  return {
    metadata: { ...metadata, annotations: Object.fromEntries(annotations) },
    spec: { ...spec, containers: spec.containers.map(withoutState) },
  };
}

/** Compares the other workloads, because the values of a parent chart may be outdated too. */
function* applicationDifferences(live: Objects, rendered: Objects, etcd: StatefulSet): Generator<Difference> {
  for (const kind of ['Deployment', 'DaemonSet', 'StatefulSet'] as const)
    for (const next of rendered.all(kind).filter((each) => each !== etcd)) {
      const now = live.find(kind, next.metadata.name)?.spec.template;
      if (now !== undefined)
        yield* differences(withoutVolatileFields(now), withoutVolatileFields(next.spec.template), referenceTo(next));
    }
}

function differenceFinding({ path, now, next }: Difference): Finding {
  const print = (value: unknown) => JSON.stringify(value) ?? 'unset';
  return obstacle(
    `The old chart would change ${path} from ${print(now)} to ${print(next)}.`,
    `Correct its values or its version, or add ${shellWord(`--accept=${path}`)}`,
  );
}

/** Reports Secret and ConfigMap values that would be lost, since some charts regenerate credentials on install. */
function* dataFindings(live: Objects, rendered: Objects, spec: PodSpec): Generator<Finding> {
  // Skip the JWT key: Bitnami looks it up live, so it always renders differently. A new key only invalidates tokens.
  const tokens = etcdContainerOf(spec)?.env?.find(({ name }) => name === 'ETCD_AUTH_TOKEN')?.value ?? '';
  const tokenKey = /priv-key=[^,]*\/([^,/]+)/.exec(tokens)?.[1];
  for (const kind of ['Secret', 'ConfigMap'] as const)
    for (const name of new Set(sourcesOf(spec, kind))) {
      const now = live.dataOf(kind, name);
      const stringData = kind === 'Secret' ? rendered.find(kind, name)?.stringData : {};
      for (const [key, value] of Object.entries({ ...rendered.dataOf(kind, name), ...stringData }))
        if (key !== tokenKey && (now === undefined || (now[key] ?? value) !== value))
          yield obstacle(
            `The old chart would replace ${key} in the ${kind} ${name}.`,
            'Give the chart the current value. If etcd is a subchart, that belongs under its name.',
          );
    }
}

/** Reports added and removed keys of Secrets and ConfigMaps, because each may be a setting of etcd. */
function* keyDifferences(live: Objects, rendered: Objects, spec: PodSpec): Generator<Difference> {
  for (const kind of ['Secret', 'ConfigMap'] as const)
    for (const name of new Set(sourcesOf(spec, kind))) {
      const keysIn = (objects: Objects) =>
        Object.keys({ ...objects.dataOf(kind, name), ...(kind === 'Secret' && objects.find(kind, name)?.stringData) });
      if (live.find(kind, name) === undefined || rendered.find(kind, name) === undefined) continue;
      const [now, next] = [keysIn(live), keysIn(rendered)];
      const pathOf = (key: string) => `${kind.toLowerCase()}/${name}.${key}`;
      for (const key of next) if (!now.includes(key)) yield { path: pathOf(key), now: undefined, next: 'a value' };
      for (const key of now) if (!next.includes(key)) yield { path: pathOf(key), now: 'a value', next: undefined };
    }
}

function sourcesOf({ containers, volumes = [] }: PodSpec, kind: 'Secret' | 'ConfigMap'): string[] {
  const field = kind === 'Secret' ? 'secret' : 'configMap';
  return [
    ...containers.flatMap(({ env = [] }) => env.map(({ valueFrom }) => valueFrom?.[`${field}KeyRef`]?.name)),
    ...containers.flatMap(({ envFrom = [] }) => envFrom.map((source) => source[`${field}Ref`]?.name)),
    ...volumes.map(({ secret, configMap }) => (kind === 'Secret' ? secret?.secretName : configMap?.name)),
    ...volumes.flatMap(({ projected }) => projected?.sources?.map((source) => source[field]?.name)),
  ].filter((name) => name !== undefined);
}
