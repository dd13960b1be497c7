/** The steps of a takeover that `quoratectl migrate statefulset` takes part in. Each reads objects, and changes nothing. */
import { type Finding, obstacle } from '../findings.js';
import { detachFindings, oldValues } from './helm-releases.js';
import { objectsIn } from './manifest.js';
import { type KubernetesObject, Objects } from './objects.js';
import { returnFindings } from './old-chart.js';
import { type Plan, planTakeover, type Request, refused } from './plan.js';

export type TakeoverStep =
  | ({ readonly kind: 'plan' } & Omit<Request, 'name'>)
  | { readonly kind: 'oldValues'; readonly release: string }
  | { readonly kind: 'detached' }
  | { readonly kind: 'return'; readonly manifest: string };

const checked = (findings: Iterable<Finding>): Plan => ({ findings: [...findings], valuesFile: '' });

export function runStep(items: readonly KubernetesObject[], name: string, step: TakeoverStep): Plan {
  if (step.kind === 'plan') return planTakeover(items, { ...step, name });
  const objects = new Objects(items);
  try {
    if (step.kind === 'oldValues') return oldValues(objects, name, step.release);
    if (step.kind === 'return') return checked(returnFindings(objects, objectsIn(step.manifest), name));
    // kubectl prints an empty list if it fails, or if the namespace is wrong.
    if (objects.find('StatefulSet', name) === undefined && objects.find('Pod', `${name}-0`) === undefined)
      return refused(obstacle(`The input has neither the StatefulSet ${name} nor its pods.`));
    return checked(detachFindings(objects, name));
  } catch (cause) {
    if (cause instanceof SyntaxError) return refused(obstacle(`${cause.message}.`));
    throw cause;
  }
}
