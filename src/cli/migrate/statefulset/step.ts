/** The steps of a takeover that `quoratectl migrate statefulset` takes part in. Each reads objects, and changes nothing. */
import { type Finding, obstacle } from '../findings.js';
import { detachFindings, nameFindings, oldValues, quorateReleases } from './helm-releases.js';
import { parseManifest } from './manifest.js';
import { type KubernetesObject, Objects } from './objects.js';
import { rollbackFindings } from './old-chart.js';
import { blocked, type Plan, planTakeover, type TakeoverRequest } from './plan.js';

export type TakeoverStep =
  | ({ readonly kind: 'plan' } & Omit<TakeoverRequest, 'name'>)
  | { readonly kind: 'oldValues'; readonly release: string }
  | { readonly kind: 'detached'; readonly newRelease: string }
  | {
      readonly kind: 'return';
      readonly manifest: string;
      readonly saved: string;
      readonly accepted: readonly string[];
    };

const findingsOnly = (findings: Iterable<Finding>): Plan => ({ findings: [...findings], valuesFile: '' });

export function runStep(items: readonly KubernetesObject[], name: string, step: TakeoverStep): Plan {
  if (step.kind === 'plan') return planTakeover(items, { ...step, name });
  const objects = new Objects(items);
  try {
    if (step.kind === 'oldValues') return oldValues(objects, name, step.release);
    if (step.kind === 'return') {
      const input = {
        live: objects,
        rendered: parseManifest(step.manifest),
        saved: parseManifest(step.saved),
        accepted: step.accepted,
      };
      const releases = quorateReleases(objects, name).map((release) => `${release}\n`);
      return { findings: [...rollbackFindings(input, name)], valuesFile: releases.join('') };
    }
    // kubectl prints an empty list if it fails, or if the namespace is wrong.
    if (objects.find('StatefulSet', name) === undefined && objects.find('Pod', `${name}-0`) === undefined)
      return blocked(obstacle(`The input has neither the StatefulSet ${name} nor its pods.`));
    return findingsOnly([...detachFindings(objects, name), ...nameFindings(objects, name, step.newRelease)]);
  } catch (cause) {
    if (cause instanceof SyntaxError) return blocked(obstacle(`${cause.message}.`));
    throw cause;
  }
}
