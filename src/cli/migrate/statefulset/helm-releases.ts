/**
 * Finds the Helm release that owns etcd's StatefulSet. It reads Helm's own records, which are Secrets or ConfigMaps,
 * because `helm get` shows only the last revision, even if that has failed.
 */
import { gunzipSync } from 'node:zlib';
import { shellCommand } from '../../../base/text/shell-word.js';
import { type Finding, obstacle } from '../findings.js';
import { isQuorateOwned, parseManifest, printYaml } from './manifest.js';
import type { KubernetesObject, ObjectOf, Objects } from './objects.js';
import { blocked, type Plan } from './plan.js';

interface HelmRevision {
  readonly name: string;
  readonly version: number;
  readonly info: { readonly status: string };
  readonly manifest?: string;
  /** The values that the user gave. */
  readonly config?: object | null;
}

const releaseAnnotation = 'meta.helm.sh/release-name';

/** Returns a release's revisions, newest first. */
function revisionsOf(objects: Objects, release: string): HelmRevision[] {
  return [...objects.all('Secret'), ...objects.all('ConfigMap')]
    .filter(({ metadata: { labels } }) => labels?.owner === 'helm' && labels.name === release)
    .map(decode)
    .sort((a, b) => b.version - a.version);
}

/** Returns the last deployed revision, which upgrades start from, and later failed ones, which may have had effects. */
function revisionsInEffect(objects: Objects, release: string): HelmRevision[] {
  const revisions = revisionsOf(objects, release);
  if (revisions[0]?.info.status === 'uninstalled') return [];
  const deployed = revisions.findIndex(({ info }) => info.status === 'deployed');
  return revisions.slice(0, deployed < 0 ? undefined : deployed + 1);
}

function decode({ kind, metadata, data }: ObjectOf<'Secret' | 'ConfigMap'>): HelmRevision {
  const text = kind === 'Secret' ? Buffer.from(data?.release ?? '', 'base64').toString() : (data?.release ?? '');
  try {
    return JSON.parse(gunzipSync(Buffer.from(text, 'base64')).toString()) as HelmRevision;
  } catch (cause) {
    throw new SyntaxError(`Helm's record ${metadata.name} cannot be read`, { cause });
  }
}

function hasEtcdStatefulSet({ manifest = '' }: HelmRevision, name: string): boolean {
  const set = parseManifest(manifest).find('StatefulSet', name);
  return set !== undefined && !isQuorateOwned(set);
}

function hasQuorateStatefulSet({ manifest = '' }: Pick<HelmRevision, 'manifest'>, name: string): boolean {
  const set = parseManifest(manifest).find('StatefulSet', name);
  return set !== undefined && isQuorateOwned(set);
}

function releasesIn({ items }: Objects): Set<string> {
  const labels = items.map((item) => item?.metadata?.labels);
  return new Set(labels.flatMap((each) => (each?.owner === 'helm' && each.name) || []));
}

/**
 * Returns the newest revision's values, if it is deployed. Otherwise Helm's records are unreliable: an upgrade that
 * timed out is `failed` even if it was completed, and one that never ran is `superseded` after a failed rollback.
 */
export function oldValues(objects: Objects, name: string, release: string): Plan {
  const [newest] = revisionsOf(objects, release);
  if (newest === undefined) return blocked(obstacle(`The input has no record of the release ${release}.`));
  if (newest.info.status !== 'deployed')
    return blocked(
      obstacle(
        `The newest revision of the release ${release} is ${newest.info.status}, so its values may not be those that run.`,
        'Upgrade the release with the values that it should have, until that succeeds.',
        'If it was detaching etcd that failed, keep the values that you have saved, and repeat only that upgrade.',
      ),
    );
  if (hasEtcdStatefulSet(newest, name)) return { findings: [], valuesFile: printYaml(newest.config ?? {}) };
  return blocked(
    obstacle(
      `The release ${release} does not have the StatefulSet ${name}.`,
      'If you have detached it already, keep the values that you saved before.',
    ),
  );
}

/** Returns the releases that manage the StatefulSet with Quorate's chart. */
export const quorateReleases = (objects: Objects, name: string): string[] =>
  [...releasesIn(objects)].filter((release) => {
    const [newest] = revisionsOf(objects, release);
    return newest !== undefined && newest.info.status !== 'uninstalled' && hasQuorateStatefulSet(newest, name);
  });

/**
 * The objects that an upgrade of the old release deletes unless it renders them again. The objects of Quorate's chart
 * are omitted, because they should be deleted.
 */
export function objectsOfOldRelease(objects: Objects, old: KubernetesObject, name: string): KubernetesObject[] {
  const { annotations, labels } = old.metadata;
  const releases = new Set([annotations?.[releaseAnnotation], labels?.['app.kubernetes.io/instance']]);
  const revisions = [...releases].flatMap((release) => revisionsInEffect(objects, release ?? ''));
  return revisions.flatMap((revision) => {
    const documents = (revision.manifest ?? '').split(/^---$/m);
    const chartOf = (manifest = '') => /^# Source: (.*?)\/templates\//m.exec(manifest)?.[1];
    const quorateChart = chartOf(documents.find((manifest) => hasQuorateStatefulSet({ manifest }, name)));
    return documents
      .filter((manifest) => quorateChart === undefined || chartOf(manifest) !== quorateChart)
      .flatMap((manifest) => parseManifest(manifest).items)
      .filter(({ metadata }) => metadata.annotations?.['helm.sh/resource-policy'] !== 'keep');
  });
}

/** Rejects a release name that an unrelated release uses, because the takeover would replace that release. */
export function* nameFindings(objects: Objects, name: string, release: string): Generator<Finding> {
  const [newest] = revisionsOf(objects, release);
  if (newest !== undefined && newest.info.status !== 'uninstalled' && !hasQuorateStatefulSet(newest, name))
    yield obstacle(`There is another release named ${release}.`, 'Choose another name for the new release.');
}

/** Reports an obstacle if the next upgrade or uninstall of some release would change the StatefulSet. */
export function* detachFindings(objects: Objects, name: string): Generator<Finding> {
  const releases = releasesIn(objects);
  for (const release of releases) {
    const revisions = revisionsInEffect(objects, release);
    if (revisions.some((each) => hasEtcdStatefulSet(each, name)))
      yield obstacle(
        `The release ${release} still has the StatefulSet ${name}.`,
        revisions[0]?.info.status === 'deployed'
          ? 'Detach it first.'
          : 'Its last upgrade has not succeeded. Fix that, and detach it.',
      );
  }
  const set = objects.find('StatefulSet', name);
  const owner = set?.metadata.annotations?.[releaseAnnotation];
  if (set !== undefined && owner !== undefined && !isQuorateOwned(set) && !releases.has(owner))
    yield obstacle(
      `The StatefulSet ${name} was installed by the release ${owner}, of which the input has no record.`,
      'If that release is gone, or you have detached the StatefulSet from it, remove the annotation:',
      shellCommand('kubectl annotate statefulset', name, `${releaseAnnotation}-`, {
        namespace: set.metadata.namespace ?? 'default',
      }),
    );
}
