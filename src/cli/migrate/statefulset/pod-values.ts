/** The chart's values that let its pods take the place of a StatefulSet's pods. */
import { type Finding, note } from '../findings.js';
import { type Labels, type Mount, matchesSelector } from './objects.js';
import type { Workload } from './workload.js';

/** Labels and annotations that would be wrong on the new pods. */
const outdatedLabel = /^(helm\.sh\/chart|app\.kubernetes\.io\/version)$/;
const outdatedAnnotation = /^(checksum|prometheus\.io|kubectl\.kubernetes\.io)\//;

const pick = (labels: Labels | undefined, isWanted: (key: string) => boolean): Labels =>
  Object.fromEntries(Object.entries(labels ?? {}).filter(([key]) => isWanted(key)));

/** `mounts` are those of etcd's container that are still needed. */
export function podValues(workload: Workload, mounts: readonly Mount[], findings: Finding[]) {
  const { set, pod, labels, sidecars, services, budgets, policies } = workload;
  const { matchLabels = {} } = set.spec.selector;
  const selectors = JSON.stringify([services, budgets, policies].flat().map(({ spec }) => spec));
  const mounted = [...mounts, ...sidecars.flatMap(({ volumeMounts = [] }) => volumeMounts)].map(({ name }) => name);
  return {
    selectorLabels: matchLabels,
    podLabels: pick(labels, (key) => !(key in matchLabels) && (!outdatedLabel.test(key) || selectors.includes(key))),
    podAnnotations: pick(set.spec.template.metadata?.annotations, (key) => !outdatedAnnotation.test(key)),
    jobLabels: clientLabelsOf(workload),
    service: { existing: true, headlessName: set.spec.serviceName },
    serviceAccount: serviceAccountOf(workload),
    // Add a PodDisruptionBudget only if there is none, because Kubernetes cannot evict a pod that has two.
    podDisruptionBudget: { enabled: budgets.length === 0 },
    podSecurityContext: securityContextOf(workload, findings),
    resources: resourcesOf(workload, findings),
    podAntiAffinity: 'none',
    affinity: pod.affinity,
    topologySpreadConstraints: pod.topologySpreadConstraints,
    nodeSelector: pod.nodeSelector,
    tolerations: pod.tolerations,
    priorityClassName: pod.priorityClassName,
    extraContainers: sidecars,
    extraVolumes: pod.volumes?.filter(({ name }) => mounted.includes(name)),
  };
}

/** Returns the labels that let a client through the network policies. Jobs must use these, not the members' labels. */
function clientLabelsOf({ policies, labels }: Workload): Labels | undefined {
  return policies
    .flatMap(({ spec }) => spec.ingress?.flatMap(({ from = [] }) => from) ?? [])
    .find(
      ({ podSelector, namespaceSelector }) =>
        podSelector && !namespaceSelector && !matchesSelector(podSelector, labels),
    )?.podSelector?.matchLabels;
}

function serviceAccountOf({ pod, objects, name }: Workload) {
  const own = pod.serviceAccountName === 'default' ? undefined : pod.serviceAccountName;
  const existing = own ?? objects.find('ServiceAccount', name)?.metadata.name;
  return existing === undefined ? undefined : { create: false, name: existing };
}

/** Keeps the user who owns etcd's files. Reads it from a running pod, because OpenShift assigns it on admission. */
function securityContextOf({ objects, firstPod, etcd, pod }: Workload, findings: Finding[]) {
  const running = objects.find('Pod', firstPod);
  const spec = running?.spec ?? pod;
  const context = {
    ...spec.securityContext,
    ...spec.containers.find(({ name }) => name === etcd.name)?.securityContext,
  };
  const reported = running?.status?.containerStatuses?.find(({ name }) => name === etcd.name)?.user?.linux;
  const imageUid = etcd.volumeMounts?.some(({ mountPath }) => mountPath.startsWith('/bitnami')) ? 1001 : 0;
  const uid = context.runAsUser ?? reported?.uid;
  if (uid === undefined)
    findings.push(
      note(
        `The pods do not name their user, so ${imageUid} is assumed.`,
        "Correct podSecurityContext if another user owns etcd's files.",
      ),
    );
  const runAsUser = uid ?? imageUid;
  const runAsGroup = context.runAsGroup ?? reported?.gid ?? 0;
  return {
    ...spec.securityContext,
    runAsNonRoot: runAsUser !== 0,
    runAsUser,
    runAsGroup,
    fsGroup: context.fsGroup ?? runAsGroup,
  };
}

const units: Readonly<Record<string, number>> = {
  '': 1,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
};

/** Requests are always set, because the chart's defaults might not fit on the node that has the volume. */
function resourcesOf({ etcd }: Workload, findings: Finding[]) {
  const { requests, limits } = etcd.resources ?? {};
  const [, number, unit = ''] = /^([\d.]+)(\w*)$/.exec(limits?.memory ?? '') ?? [];
  const isTooLow = Number(number) * (units[unit] ?? Number.NaN) < 256 * 2 ** 20;
  if (isTooLow)
    findings.push(note(`The memory limit is raised from ${limits?.memory} to 256Mi, which a member needs.`));
  return {
    requests: { cpu: limits?.cpu ?? '0', memory: limits?.memory ?? '0', ...requests },
    limits: isTooLow ? { ...limits, memory: '256Mi' } : limits,
  };
}
