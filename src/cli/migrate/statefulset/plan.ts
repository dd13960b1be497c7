/**
 * `quoratectl migrate statefulset`: derives the values with which the chart replaces a StatefulSet of etcd.
 *
 * Only the StatefulSet is replaced. The new one has the same name, selector and claims, so it adopts the running pods
 * and restarts them one at a time. Services, Secrets and all other objects stay as they are.
 */
import { type Finding, obstacle } from '../findings.js';
import { examineFlags } from '../member-flags.js';
import { printYaml } from './manifest.js';
import { MemberValues } from './member-values.js';
import { type KubernetesObject, Objects, referenceTo } from './objects.js';
import { workloadFindings } from './obstacles.js';
import { podValues } from './pod-values.js';
import { rollbackTarget } from './rollback-target.js';
import { settingsOf } from './settings.js';
import { etcdContainerOf, Workload } from './workload.js';

export interface Plan {
  readonly findings: readonly Finding[];
  /** Valid only if all findings are notes. */
  readonly valuesFile: string;
}

export const blocked = (...findings: Finding[]): Plan => ({ findings, valuesFile: '' });

export interface TakeoverRequest {
  readonly name: string;
  /** etcd's flags. If there are any, they replace the command in the StatefulSet. */
  readonly flags: readonly string[];
  /** Empty for the chart's default. */
  readonly image: string;
  /** Such as `3.5`. If empty, the version is taken from the tag of etcd's image. */
  readonly etcdVersion: string;
}

export function planTakeover(items: readonly KubernetesObject[], request: TakeoverRequest): Plan {
  const { name, flags, image } = request;
  const objects = new Objects(items);
  const sets = objects.all('StatefulSet');
  const set = objects.find('StatefulSet', name);
  if (set === undefined)
    return blocked(
      obstacle(
        `The input has no StatefulSet ${name}.`,
        `It has: ${sets.map(({ metadata }) => metadata.name).join(', ') || 'none'}`,
      ),
    );
  if (items.some((item) => !item?.metadata || ![undefined, set.metadata.namespace].includes(item.metadata.namespace)))
    return blocked(obstacle('The input must have the objects of one namespace only.'));
  const etcd = etcdContainerOf(set.spec.template.spec);
  if (etcd === undefined) return blocked(obstacle('No container is named etcd or has the port 2380.'));
  const { initContainers = [] } = set.spec.template.spec;
  if (etcd.command?.[0] === 'quorate' || initContainers.some(({ command }) => command?.[0] === 'quorateutl'))
    return blocked(
      obstacle(
        "The StatefulSet comes from Quorate's chart already.",
        'To get its values: helm get values RELEASE -o yaml',
      ),
    );

  const workload = new Workload(objects, set, etcd);
  const findings = [...workloadFindings(workload)];
  const etcdSettings = settingsOf(workload, flags);
  if (etcdSettings.findings.length > 0) return blocked(...findings, ...etcdSettings.findings);
  const { config, findings: flagFindings } = examineFlags(
    etcdSettings.settings.map(({ flag, value }) => `--${flag}=${value}`),
    {},
  );
  if (config === undefined) return blocked(...findings, ...flagFindings);
  const member = new MemberValues(workload, etcdSettings, config);
  const memberValues = member.values();
  const { etcdVersion, podTemplate } = rollbackTarget(workload, request.etcdVersion, findings);
  const values = {
    image: { ...imageValues(image), pullSecrets: workload.pod.imagePullSecrets?.map((secret) => secret.name) },
    fullnameOverride: name,
    replicaCount: workload.podNames.length,
    ...memberValues,
    ...podValues(workload, memberValues.extraVolumeMounts, findings),
    takeover: { enabled: true, etcdVersion, replicaCount: workload.podNames.length, podTemplate },
  };
  return {
    findings: [...findings, ...flagFindings.filter(isRelevant), ...member.findings],
    valuesFile: valuesFileOf(workload, values),
  };
}

/** Drops etcd's warning about HTTP and gRPC on a single port, which the chart gives users no way to change. */
const isRelevant = ({ text }: Finding): boolean => !text.includes('on single port');

function imageValues(image: string) {
  const [, repository, tag, digest] = /^(.+?)(?::([^:/@]+))?(?:@(.+))?$/.exec(image) ?? [];
  return { repository, tag, digest };
}

function valuesFileOf({ name, retained }: Workload, { takeover, ...values }: { readonly takeover: object }): string {
  return [
    `# Values with which Quorate's chart takes over the StatefulSet ${name}. These objects must outlive the old release:\n`,
    ...retained.map((object) => `# keep ${referenceTo(object)}\n`),
    printYaml(Object.fromEntries(Object.entries(values).filter(([, value]) => !isEmpty(value)))),
    '# The old pods, for the way back.\n',
    printYaml(JSON.parse(JSON.stringify({ takeover }, (_, value) => value ?? undefined))),
  ].join('');
}

const isEmpty = (value: unknown): boolean =>
  value === undefined || (typeof value === 'object' && Object.values(value ?? {}).every((each) => each === undefined));
