/** YAML as Helm reads and writes it. That is version 1.1, where `yes` and `no` are booleans unless they are quoted. */
import { createRequire } from 'node:module';
import type * as Yaml from 'yaml';
import { type KubernetesObject, Objects } from './objects.js';

const yaml = () => createRequire(import.meta.url)('yaml') as typeof Yaml;

export const printYaml = (value: unknown): string =>
  yaml().stringify(value, { version: '1.1', aliasDuplicateObjects: false, lineWidth: 0 });

/** The objects of a rendered chart. Helm accepts some YAML that is not valid, such as repeated keys, so errors are ignored. */
export function objectsIn(manifest: string): Objects {
  const items = yaml()
    .parseAllDocuments(manifest, { uniqueKeys: false, merge: true, logLevel: 'silent' })
    .map((document) => document.toJS({ maxAliasCount: -1 }))
    .flatMap((object) => (object?.kind === 'List' ? object.items : object));
  return new Objects(items.filter((item) => item?.metadata));
}

/** Whether Quorate's chart has made this StatefulSet in a takeover. */
export const isOfChart = ({ metadata }: KubernetesObject): boolean => metadata.labels?.['quorate-chart'] !== undefined;
