/**
 * Decides whether the old chart may take the pods back. It compares what that chart renders with what runs, so it does not
 * matter how a difference came about: by `kubectl`, by `--reuse-values`, or by another version of the chart.
 */
import { type Finding, obstacle } from '../findings.js';
import { isReady, type ObjectOf, type Objects, type PodSpec, referenceTo } from './objects.js';
import { etcdContainerOf } from './workload.js';

export function* returnFindings(live: Objects, rendered: Objects, name: string): Generator<Finding> {
  const next = rendered.find('StatefulSet', name);
  if (next === undefined)
    return yield obstacle(`The old chart renders no StatefulSet ${name}.`, 'Check the chart and its values.');
  const pods = live.all('Pod').filter(({ metadata }) => metadata.name.replace(/-\d+$/, '-') === `${name}-`);
  // The StatefulSet is gone if an earlier attempt has failed.
  const spec = live.find('StatefulSet', name)?.spec.template.spec ?? pods[0]?.spec;
  if (spec === undefined) return yield obstacle(`The input has neither the StatefulSet ${name} nor its pods.`);
  if ([spec, ...pods.map((pod) => pod.spec)].some(runsQuorate))
    return yield obstacle(
      'Not all pods have gone back to etcd, which cannot read the data of Quorate.',
      'Go back first.',
    );
  for (const pod of pods) if (!isReady(pod)) yield obstacle(`The pod ${pod.metadata.name} is not ready.`);
  const { replicas = 1, template } = next.spec;
  if (replicas !== pods.length)
    yield obstacle(`The old chart would run ${replicas} pods, but there are ${pods.length}.`, correctValues);
  yield* imageFindings('etcd', etcdContainerOf(spec)?.image, etcdContainerOf(template.spec)?.image);
  yield* secretFindings(live, rendered, spec);
  yield* applicationFindings(live, rendered, next);
}

const correctValues = 'Set that in the values of the old chart.';

const runsQuorate = ({ containers }: PodSpec): boolean => containers.some(({ command }) => command?.[0] === 'quorate');

function* imageFindings(what: string, now = '', next = ''): Generator<Finding> {
  // A digest names the image, whatever comes before it.
  if (now.replace(/.*@/, '@') !== next.replace(/.*@/, '@'))
    yield obstacle(`The old chart would start ${next}, but ${what} runs ${now}.`, correctValues);
}

/** Some charts make up passwords or certificates at each installation, and the Secret may have the only copy. */
function* secretFindings(live: Objects, rendered: Objects, spec: PodSpec): Generator<Finding> {
  // Bitnami's chart looks this key up in the cluster, so it always renders differently. A new one only ends logins.
  const tokens = etcdContainerOf(spec)?.env?.find(({ name }) => name === 'ETCD_AUTH_TOKEN')?.value ?? '';
  const tokenKey = /priv-key=[^,]*\/([^,/]+)/.exec(tokens)?.[1];
  for (const name of new Set(secretsOf(spec))) {
    const now = live.dataOf('Secret', name);
    const next = { ...rendered.dataOf('Secret', name), ...rendered.find('Secret', name)?.stringData };
    for (const [key, value] of Object.entries(next))
      if (key !== tokenKey && (now === undefined || (now[key] ?? value) !== value))
        yield obstacle(
          `The old chart would replace ${key} in the Secret ${name}.`,
          'Give the chart the current value. If etcd is a subchart, that belongs under its name.',
        );
  }
}

function secretsOf({ containers, volumes = [] }: PodSpec): string[] {
  return [
    ...containers.flatMap(({ env = [] }) => env.map(({ valueFrom }) => valueFrom?.secretKeyRef?.name)),
    ...containers.flatMap(({ envFrom = [] }) => envFrom.map(({ secretRef }) => secretRef?.name)),
    ...volumes.map(({ secret }) => secret?.secretName),
    ...volumes.flatMap(({ projected }) => projected?.sources?.map(({ secret }) => secret?.name)),
  ].filter((name) => name !== undefined);
}

/** The values of a parent chart may be outdated too. */
function* applicationFindings(live: Objects, rendered: Objects, etcd: ObjectOf<'StatefulSet'>): Generator<Finding> {
  for (const kind of ['Deployment', 'DaemonSet', 'StatefulSet'] as const)
    for (const next of rendered.all(kind).filter((each) => each !== etcd))
      for (const { name, image } of live.find(kind, next.metadata.name)?.spec.template.spec.containers ?? []) {
        const container = next.spec.template.spec.containers.find((each) => each.name === name);
        if (container !== undefined) yield* imageFindings(referenceTo(next), image, container.image);
      }
}
