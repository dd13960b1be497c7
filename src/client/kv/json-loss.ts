/** Finds the parts of a value that JSON would drop or change, such as a `Map`, a `Date` or `NaN`. */
import { hasToJson, type Path } from './json-parts.js';

/** A part of a value that would not survive JSON. */
export interface Loss {
  readonly path: Path;
  /** What the part is, such as `a Map`. */
  readonly what: string;
}

/** Returns all such parts. `value` must have no cycles. An undefined property is no loss, because it reads the same. */
export function lossesOf(value: unknown): Loss[] {
  const losses: Loss[] = [];
  const path: (string | number)[] = [];
  const visitChild = (name: string | number, child: unknown) => {
    path.push(name);
    visit(child);
    path.pop();
  };
  const visit = (part: unknown) => {
    const what = describeLoss(part);
    if (what !== undefined) losses.push({ path: [...path], what });
    else if (Array.isArray(part)) for (let at = 0; at < part.length; at++) visitChild(at, part[at]);
    else if (typeof part === 'object' && part !== null)
      for (const [name, child] of Object.entries(part)) if (child !== undefined) visitChild(name, child);
  };
  visit(value);
  return losses;
}

function describeLoss(part: unknown): string | undefined {
  if (part === null || typeof part === 'string' || typeof part === 'boolean') return undefined;
  if (typeof part === 'number') return Number.isFinite(part) ? undefined : String(part);
  if (typeof part !== 'object') return part === undefined ? 'undefined' : `a ${typeof part}`;
  if (!hasToJson(part) && (Array.isArray(part) || !inheritsMembers(part))) return undefined;
  return `an instance of ${part.constructor?.name || 'a class'}`;
}

/** True if the object's class has methods or accessors. An instance of a class that has only fields is plain data. */
function inheritsMembers(object: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(object);
  // Do not compare with `Object.prototype`, because each `vm` context has its own.
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return false;
  return Reflect.ownKeys(prototype).some((name) => name !== 'constructor') || inheritsMembers(prototype);
}
