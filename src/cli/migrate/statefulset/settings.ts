/** The settings that etcd has in the first pod of a StatefulSet, from its container's variables and arguments. */
import { posix } from 'node:path';
import { oldFlags } from '../../server/options/old-options.js';
import { anyOption, environmentName, optionNames } from '../../server/options.js';
import { scanServerFlags } from '../../server/sources/command-line.js';
import { type Finding, obstacle, unchecked } from '../findings.js';
import type { EnvEntry } from './objects.js';
import type { Workload } from './workload.js';

interface SettingValue {
  /** The value in the first pod. */
  readonly value: string;
  /** The value for any of the chart's pods, with `$(NAME)` for the pod name and `$(VAR)` for other runtime values. */
  readonly portable: string;
  /** A pod field that the value depends on, and that the template lacks. `value` then has a placeholder. */
  readonly unresolved?: string | undefined;
}

export interface Variable extends SettingValue {
  readonly entry: EnvEntry;
}

export interface Setting extends SettingValue {
  readonly flag: string;
  /** The environment entry, or undefined for a command-line argument. */
  readonly entry?: EnvEntry;
}

export interface Settings {
  readonly settings: readonly Setting[];
  readonly variables: ReadonlyMap<string, Variable>;
  /** If there are any, the settings are incomplete. */
  readonly findings: readonly Finding[];
}

const knownFlags = [...optionNames.map((name) => anyOption(name).flag), ...oldFlags.keys(), 'config-file'];
const flagsByVariable = new Map(knownFlags.map((flag) => [environmentName(flag), flag]));
const flagsHint = 'Give all settings of the first pod as flags: quoratectl migrate statefulset NAME -- --data-dir=...';

/** Reads etcd's settings. `userFlags`, if any, replace the container's command. */
export function settingsOf(workload: Workload, userFlags: readonly string[]): Settings {
  const findings: Finding[] = [];
  const variables = variablesOf(workload, findings);
  const fromVariables = [...variables].flatMap(([name, variable]): Setting[] => {
    const flag = flagsByVariable.get(name);
    return flag === undefined || variable.value === '' ? [] : [{ ...variable, flag }];
  });
  const words = [...(workload.etcd.command ?? []), ...(workload.etcd.args ?? [])];
  const readsFile =
    words.some((word) => word.includes('-config-file')) || hasConfigFile(workload, fromVariables, variables);
  if (userFlags.length > 0) {
    const textOf = (value: string) => ({ value, portable: value.replaceAll(workload.firstPod, '$(NAME)') });
    const flags = settingsIn(userFlags, textOf, findings);
    // Keep the variables too: a start script passes them on to etcd, and one may enable client certificate auth.
    const inherited = readsFile ? [] : fromVariables.filter(({ flag }) => !flags.some((each) => each.flag === flag));
    return { settings: [...inherited, ...flags], variables, findings: [...findings, ...unresolvedFindings(inherited)] };
  }
  const [first = '-'] = words;
  const isDirect = first.startsWith('-') || posix.basename(first) === 'etcd';
  if (!isDirect) findings.push(obstacle(`etcd is started by ${first}, which hides its settings.`, flagsHint));
  const flags = isDirect ? words.slice(first.startsWith('-') ? 0 : 1) : [];
  const settings = [...fromVariables.toReversed(), ...settingsIn(flags, (text) => expanded(text, variables), findings)];
  if (readsFile)
    findings.push(obstacle('etcd reads a configuration file, so its variables have no effect.', flagsHint));
  return { settings, variables, findings: [...findings, ...unresolvedFindings(settings)] };
}

/** Bitnami's image uses a file at a fixed path, and writes one from the variables that begin with `ETCD_CFG_`. */
function hasConfigFile(workload: Workload, settings: readonly Setting[], variables: Settings['variables']): boolean {
  const volume = workload.locate('/opt/bitnami/etcd/conf/etcd.yaml')?.volume;
  return (
    settings.some(({ flag }) => flag === 'config-file') ||
    (volume !== undefined && volume.emptyDir === undefined) ||
    [...variables.keys()].some((name) => name.startsWith('ETCD_CFG_'))
  );
}

function settingsIn(words: readonly string[], textOf: (text: string) => SettingValue, findings: Finding[]): Setting[] {
  const { flags, args } = scanServerFlags(words);
  if (args.length > 0) findings.push(obstacle(`${args[0]} is not a flag of etcd.`));
  return flags.flatMap((flag) => {
    if (flag.ok) return { flag: flag.name, ...textOf(flag.value) };
    findings.push(obstacle(`The member would not start: ${flag.why}`));
    return [];
  });
}

function expanded(text: string, variables: Settings['variables']): SettingValue {
  const reference = /\$\(([\w.-]+)\)/g;
  const expand = (form: 'value' | 'portable') =>
    text.replace(reference, (all, name) => variables.get(name)?.[form] ?? all);
  const unresolved = [...text.matchAll(reference)]
    .map(([, name = '']) => variables.get(name)?.unresolved)
    .find(Boolean);
  return { value: expand('value'), portable: expand('portable'), unresolved };
}

function variablesOf(workload: Workload, findings: Finding[]): Map<string, Variable> {
  const dataOf = (isSecret: boolean, { name, optional }: { readonly name: string; readonly optional?: boolean }) => {
    const kind = isSecret ? 'Secret' : 'ConfigMap';
    const data = workload.objects.dataOf(kind, name);
    if (data === undefined && optional !== true)
      findings.push(unchecked(`etcd has variables from the ${kind} ${name}, which is not in the input.`));
    return data ?? {};
  };
  const imported = (workload.etcd.envFrom ?? []).flatMap(({ prefix = '', secretRef, configMapRef }) => {
    const source = secretRef ?? configMapRef ?? { name: '' };
    return Object.keys(dataOf(secretRef !== undefined, source)).map((key): EnvEntry => {
      const reference = { name: source.name, key };
      return {
        name: prefix + key,
        valueFrom: secretRef ? { secretKeyRef: reference } : { configMapKeyRef: reference },
      };
    });
  });
  const variables = new Map<string, Variable>();
  const textOf = ({ name, value = '', valueFrom }: EnvEntry): SettingValue => {
    if (valueFrom === undefined) return expanded(value, variables);
    const { fieldRef, secretKeyRef, configMapKeyRef } = valueFrom;
    const portable = `$(${name})`;
    const key = secretKeyRef ?? configMapKeyRef;
    if (key !== undefined) return { value: dataOf(secretKeyRef !== undefined, key)[key.key] ?? '', portable };
    return resolveFieldRef(workload, fieldRef?.fieldPath ?? 'resources', portable);
  };
  for (const entry of [...imported, ...(workload.etcd.env ?? [])])
    variables.set(entry.name, { entry, ...textOf(entry) });
  return variables;
}

/** Resolves the downward API field at `path`. `reference` is the `$(VAR)` of the variable that exposes it. */
function resolveFieldRef({ set, firstPod }: Workload, path: string, reference: string): SettingValue {
  if (path === 'metadata.name' || path === "metadata.labels['statefulset.kubernetes.io/pod-name']")
    return { value: firstPod, portable: '$(NAME)' };
  if (path === 'metadata.namespace') return { value: set.metadata.namespace ?? '', portable: reference };
  const [, kind, key = ''] = /^metadata\.(labels|annotations)\['(.+)'\]$/.exec(path) ?? [];
  const value = kind === 'labels' || kind === 'annotations' ? set.spec.template.metadata?.[kind]?.[key] : undefined;
  // The new pods do not keep every label and annotation, so inline the value.
  if (value !== undefined) return { value, portable: value };
  // Other fields are mostly addresses. This placeholder is only for checking the flags, never for the values.
  return { value: '0.0.0.0', portable: reference, unresolved: path };
}

/** The settings from which the chart's values are derived. All others are passed on as written, or dropped. */
const mustResolveFlag =
  /^(name|(data|wal)-dir|initial-advertise-peer-urls|auto-compaction-.*|quota-backend-bytes|((client-)?(cert|key)|trusted-ca)-file)$/;

const unresolvedFindings = (settings: readonly Setting[]): Finding[] =>
  settings
    .filter(({ flag, unresolved }) => unresolved !== undefined && mustResolveFlag.test(flag))
    .map(({ flag, unresolved }) =>
      obstacle(
        `--${flag} depends on the pod's ${unresolved}, which the StatefulSet does not give.`,
        'It may depend only on the name and namespace, and on the labels and annotations of the template.',
      ),
    );
