/**
 * Tells which Helm release has etcd's StatefulSet. It reads Helm's own records, which are Secrets or ConfigMaps, because
 * `helm get` shows only the last revision, even if that has failed.
 */
import { gunzipSync } from 'node:zlib';
import { shellCommand } from '../../../../../base/shell-word.js';
import { type Finding, obstacle } from '../findings.js';
import { isOfChart, objectsIn, printYaml } from './manifest.js';
import type { ObjectOf, Objects } from './objects.js';
import { type Plan, refused } from './plan.js';

interface Revision {
  readonly name: string;
  readonly version: number;
  readonly info: { readonly status: string };
  readonly manifest?: string;
  /** The values that the user gave. */
  readonly config?: object | null;
}

const releaseAnnotation = 'meta.helm.sh/release-name';

/** Newest first. */
function revisionsOf(objects: Objects, release: string): Revision[] {
  return [...objects.all('Secret'), ...objects.all('ConfigMap')]
    .filter(({ metadata: { labels } }) => labels?.owner === 'helm' && labels.name === release)
    .map(decode)
    .sort((a, b) => b.version - a.version);
}

function decode({ kind, metadata, data }: ObjectOf<'Secret' | 'ConfigMap'>): Revision {
  const text = kind === 'Secret' ? Buffer.from(data?.release ?? '', 'base64').toString() : (data?.release ?? '');
  try {
    return JSON.parse(gunzipSync(Buffer.from(text, 'base64')).toString()) as Revision;
  } catch (cause) {
    throw new SyntaxError(`Helm's record ${metadata.name} cannot be read`, { cause });
  }
}

function hasOldSet({ manifest = '' }: Revision, name: string): boolean {
  const set = objectsIn(manifest).find('StatefulSet', name);
  return set !== undefined && !isOfChart(set);
}

/** The values of the last successful revision that had the StatefulSet. Detaching it does not change the result. */
export function oldValues(objects: Objects, name: string, release: string): Plan {
  const revision = revisionsOf(objects, release).find(
    (each) => ['deployed', 'superseded'].includes(each.info.status) && hasOldSet(each, name),
  );
  if (revision !== undefined) return { findings: [], valuesFile: printYaml(revision.config ?? {}) };
  return refused(
    obstacle(`The input has no successful revision of the release ${release} with the StatefulSet ${name}.`),
  );
}

/** Refuses while the next upgrade or uninstall of some release would change the StatefulSet. */
export function* detachFindings(objects: Objects, name: string): Generator<Finding> {
  const labels = objects.items.map((item) => item?.metadata?.labels);
  const releases = new Set(labels.flatMap((each) => (each?.owner === 'helm' && each.name) || []));
  for (const release of releases) {
    const revisions = revisionsOf(objects, release);
    if (revisions[0]?.info.status === 'uninstalled') continue;
    // An upgrade starts from the last revision that was deployed, and the failed ones after it may have changed objects.
    const deployed = revisions.findIndex(({ info }) => info.status === 'deployed');
    if (revisions.slice(0, deployed < 0 ? undefined : deployed + 1).some((each) => hasOldSet(each, name)))
      yield obstacle(
        `The release ${release} still has the StatefulSet ${name}.`,
        deployed === 0 ? 'Detach it first.' : 'Its last upgrade has not succeeded. Fix that, and detach it.',
      );
  }
  const set = objects.find('StatefulSet', name);
  const owner = set?.metadata.annotations?.[releaseAnnotation];
  if (set !== undefined && owner !== undefined && !isOfChart(set) && !releases.has(owner))
    yield obstacle(
      `The StatefulSet ${name} was installed by the release ${owner}, of which the input has no record.`,
      'If that release is gone, or you have detached the StatefulSet from it, remove the annotation:',
      shellCommand('kubectl annotate statefulset', name, `${releaseAnnotation}-`, {
        namespace: set.metadata.namespace ?? 'default',
      }),
    );
}
