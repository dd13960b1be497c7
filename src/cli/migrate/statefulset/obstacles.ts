/** Finds what prevents the chart from taking over a StatefulSet, apart from etcd's own settings. */
import { type Finding, note, obstacle } from '../findings.js';
import { isReady, type PodSpec, referenceTo } from './objects.js';
import type { Workload } from './workload.js';

export function* workloadFindings(workload: Workload): Generator<Finding> {
  yield* statefulSetFindings(workload);
  yield* podFindings(workload);
  yield* claimFindings(workload);
  yield* networkFindings(workload);
  const missing = workload.clusterWideNames.filter(({ kind, name }) => !workload.objects.find(kind, name));
  if (missing.length > 0)
    yield note(
      `The input lacks ${missing.map(({ kind, name }) => referenceTo({ kind, metadata: { name } })).join(', ')}, which the pods use.`,
      'If the old release has created any of them, annotate it like the kept objects, or detaching deletes it.',
    );
  for (const kind of ['ConfigMap', 'Role', 'RoleBinding'] as const)
    if (workload.objects.find(kind, workload.name))
      yield obstacle(`The ${kind} ${workload.name} has a name that the chart needs.`, 'Rename it.');
}

function* statefulSetFindings({ set: { metadata, spec }, podNames }: Workload): Generator<Finding> {
  if (![1, 3, 5].includes(podNames.length))
    yield obstacle(`The StatefulSet has ${podNames.length} replicas, but the chart runs 1, 3 or 5.`, 'Scale it first.');
  if (spec.ordinals?.start) yield obstacle('The pods are not numbered from 0.');
  if (spec.selector.matchExpressions?.length)
    yield obstacle('The selector has expressions, but the chart takes only labels.');
  for (const { kind, name } of metadata.ownerReferences ?? [])
    yield obstacle(`The StatefulSet belongs to the ${kind} ${name}, whose operator would undo the move.`);
  const keys = Object.keys({ ...metadata.labels, ...metadata.annotations });
  if (keys.some((key) => /argoproj\.io|fluxcd\.io/.test(key)))
    yield note(
      'Argo CD or Flux manages the StatefulSet.',
      'Suspend it first, and protect the kept objects from pruning as the guide says.',
    );
}

/** Pod spec fields that the chart does not carry over. */
const droppedFields = ['hostAliases', 'dnsConfig', 'runtimeClassName', 'shareProcessNamespace'];

function* podFindings({ objects, set, podNames, pod: template, etcd }: Workload): Generator<Finding> {
  const specs: PodSpec[] = [template];
  for (const name of podNames) {
    const pod = objects.find('Pod', name);
    if (pod !== undefined) specs.push(pod.spec);
    if (pod === undefined || !isReady(pod)) yield obstacle(`The pod ${name} is not ready.`);
    // Pods must match the current template, because the other checks read only that.
    if (pod !== undefined && pod.metadata.labels?.['controller-revision-hash'] !== set.status?.updateRevision)
      yield obstacle(`The pod ${name} runs an earlier version of the StatefulSet.`, 'Complete the rollout first.');
  }
  // Check the running pods as well as the template, because a pod keeps the hook that it was created with.
  const hooks = specs.flatMap(
    ({ containers }) => containers.find(({ name }) => name === etcd.name)?.lifecycle?.preStop ?? [],
  );
  if (hooks.some(({ sleep }) => sleep === undefined))
    yield obstacle(
      'etcd has a preStop hook, which may remove its member from the cluster.',
      'Remove the hook, and wait until all pods have restarted without it.',
      "In Bitnami's chart before version 11, set removeMemberOnContainerTermination=false.",
    );
  for (const { name, image, command } of [...template.containers, ...(template.initContainers ?? [])])
    if (/etcdbrctl|etcd-backup-restore/.test(`${image} ${command}`))
      yield obstacle(
        `The container ${name} runs Gardener's etcdbrctl, which would delete Quorate's data as corrupt.`,
        "Remove it first, and use Quorate's backups afterwards.",
      );
  if (template.hostNetwork === true)
    yield obstacle("The pods use the host's network, which the chart does not support.");
  const dropped = [
    ...droppedFields.filter((field) => template[field]),
    ...(template.initContainers ?? []).map(({ name }) => `the init container ${name}`),
  ];
  if (dropped.length > 0) yield note(`The new pods will not have ${dropped.join(', ')}.`);
}

function* claimFindings({ objects, set: { spec }, podNames }: Workload): Generator<Finding> {
  const templates = spec.volumeClaimTemplates ?? [];
  if (templates.length > 1) yield obstacle('Each pod has several volume claims, but the chart supports one.');
  const retain = 'Set both fields of persistentVolumeClaimRetentionPolicy to Retain.';
  if (Object.values(spec.persistentVolumeClaimRetentionPolicy ?? {}).includes('Delete'))
    return yield obstacle('Kubernetes may delete the volumes with the StatefulSet or its pods.', retain);
  for (const name of templates.flatMap(({ metadata }) => podNames.map((pod) => `${metadata.name}-${pod}`))) {
    const claim = objects.find('PersistentVolumeClaim', name)?.metadata;
    if (claim === undefined || claim.deletionTimestamp)
      yield obstacle(`The claim ${name} is missing or being deleted.`);
    else if (claim.ownerReferences?.length)
      yield obstacle(`The claim ${name} would be deleted with its owner.`, retain);
  }
}

const chartPorts: Readonly<Record<string, number>> = { client: 2379, peer: 2380 };

function* networkFindings(workload: Workload): Generator<Finding> {
  const { services, policies, set, etcd } = workload;
  const name = set.spec.serviceName;
  const headless = services.find(({ metadata }) => metadata.name === name);
  if (headless === undefined) yield obstacle(`The headless Service ${name} is missing, or does not select the pods.`);
  else if (headless.spec.publishNotReadyAddresses !== true)
    yield obstacle(
      `The Service ${name} hides pods that are not ready, so a member could not rejoin its peers.`,
      `kubectl patch service ${name} --namespace=${set.metadata.namespace ?? 'default'} --patch '{"spec":{"publishNotReadyAddresses":true}}'`,
    );
  const portUsers = [
    ...services.map((object) => ({ object, ports: object.spec.ports?.map(({ targetPort }) => targetPort) })),
    ...policies.map((object) => ({
      object,
      ports: object.spec.ingress?.flatMap(({ ports = [] }) => ports.map(({ port }) => port)),
    })),
  ];
  for (const { name = '', containerPort } of etcd.ports ?? []) {
    if (!Object.values(chartPorts).includes(containerPort) || chartPorts[name] === containerPort) continue;
    for (const { object } of portUsers.filter(({ ports }) => ports?.includes(name)))
      yield obstacle(
        `${referenceTo(object)} refers to the port ${name}, which has another name in the chart.`,
        `Replace that name with the number ${containerPort}.`,
      );
  }
}
