/** YAML as Helm reads and writes it. That is version 1.1, where `yes` and `no` are booleans unless they are quoted. */

import type * as Yaml from 'yaml';
import { finish } from '../../../base/tasks/work.js';
import { loadYaml, readYaml } from '../../../host/yaml-reader.js';
import { type KubernetesObject, Objects } from './objects.js';

/** Quotes all strings except plain words, because Helm parses more words as numbers than the standard does. */
export function printYaml(value: unknown): string {
  const document = new (loadYaml().Document)(value, { version: '1.1', aliasDuplicateObjects: false });
  loadYaml().visit(document, {
    Scalar(_, scalar) {
      if (typeof scalar.value === 'string' && !/^[a-z/][\w/.:@=,-]*$/i.test(scalar.value)) scalar.type = 'QUOTE_DOUBLE';
    },
  });
  return document
    .toString({ lineWidth: 0, doubleQuotedAsJSON: true })
    .replace(needsEscape, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Characters that JSON leaves unescaped, but that YAML rejects or reads as line breaks. */
const needsEscape = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;

const withoutDates = (tags: Yaml.Tags) =>
  tags.filter((tag) => typeof tag === 'string' || !tag.tag.endsWith(':timestamp'));

/** The objects of a rendered chart. Helm accepts some YAML that is not valid, such as repeated keys, so errors are ignored. */
export function parseManifest(manifest: string): Objects {
  const { documents } = finish(
    readYaml(manifest, { version: '1.1', customTags: withoutDates, uniqueKeys: false, logLevel: 'silent' }),
  );
  const items = documents
    .map((document) => document.toJS({ maxAliasCount: -1 }))
    .flatMap((object) => (object?.kind === 'List' ? object.items : object));
  return new Objects(items.filter((item) => item?.metadata));
}

/** Whether Quorate's chart has made this StatefulSet in a takeover. */
export const isQuorateOwned = ({ metadata }: KubernetesObject): boolean =>
  metadata.labels?.['quorate-chart'] !== undefined;
