/**
 * Compares two versions of a Kubernetes object, field by field. Only the defaults listed here are ignored, so an
 * omission causes a false positive, never a missed difference.
 */

export interface Difference {
  /** Such as `spec.containers[etcd].image`. */
  readonly path: string;
  /** Undefined where the field is not set. */
  readonly now: unknown;
  readonly next: unknown;
}

/** Values that mean the same as no value, by `parent.field` or by `field`. The API server adds or drops them. */
const defaults = new Map<string, unknown>(
  Object.entries({
    podManagementPolicy: 'OrderedReady',
    revisionHistoryLimit: 10,
    minReadySeconds: 0,
    'ordinals.start': 0,
    'updateStrategy.type': 'RollingUpdate',
    partition: 0,
    maxUnavailable: 1,
    whenDeleted: 'Retain',
    whenScaled: 'Retain',
    'volumeClaimTemplates.apiVersion': 'v1',
    'volumeClaimTemplates.kind': 'PersistentVolumeClaim',
    'status.phase': 'Pending',
    volumeMode: 'Filesystem',
    dnsPolicy: 'ClusterFirst',
    schedulerName: 'default-scheduler',
    'spec.restartPolicy': 'Always',
    'spec.terminationGracePeriodSeconds': 30,
    hostNetwork: false,
    hostPID: false,
    hostIPC: false,
    stdin: false,
    tty: false,
    terminationMessagePath: '/dev/termination-log',
    terminationMessagePolicy: 'File',
    protocol: 'TCP',
    hostPort: 0,
    readOnly: false,
    defaultMode: 0o644,
    expirationSeconds: 3600,
    'fieldRef.apiVersion': 'v1',
    divisor: 0,
    initialDelaySeconds: 0,
    timeoutSeconds: 1,
    periodSeconds: 10,
    successThreshold: 1,
    failureThreshold: 3,
    'httpGet.path': '/',
    'httpGet.scheme': 'HTTP',
  }),
);

/** For these fields, an empty value does not mean the same as none. */
const significantWhenEmpty = ['storageClassName', 'labelSelector', 'namespaceSelector'];

type Fields = Readonly<Record<string, unknown>>;

const isFields = (value: unknown): value is Fields => typeof value === 'object' && value !== null;

export const differences = (now: unknown, next: unknown, path: string): Difference[] => [
  ...compare(normalized(now, '', ''), normalized(next, '', ''), path),
];

function normalized(value: unknown, parent: string, field: string): unknown {
  if (Array.isArray(value))
    return value.length === 0 ? undefined : value.map((item) => normalized(item, parent, field) ?? item);
  if (isFields(value)) {
    const entries = Object.entries(withDerivedFields(value, field))
      .map(([key, each]) => [key, normalized(each, field, key)] as const)
      .filter(([, each]) => each !== undefined);
    return entries.length > 0 || significantWhenEmpty.includes(field) ? Object.fromEntries(entries) : undefined;
  }
  if (['labels', 'matchLabels', 'annotations', 'nodeSelector'].includes(parent)) return value ?? '';
  if (value === null || (value === '' && !significantWhenEmpty.includes(field))) return undefined;
  const fallback = defaults.get(`${parent}.${field}`) ?? defaults.get(field);
  return String(value) === String(fallback) ? undefined : value;
}

/** Fills in the defaults that depend on another field. */
function withDerivedFields(fields: Fields, field: string): Fields {
  const { image, imagePullPolicy, serviceAccount, serviceAccountName } = fields;
  if (field === 'spec')
    return { ...fields, serviceAccount: null, serviceAccountName: serviceAccountName || serviceAccount };
  if (typeof image !== 'string' || !/^(c|initC)ontainers$/.test(field)) return fields;
  const isLatest = /:latest(@|$)|(^|\/)[^/:@]+$/.test(image);
  return { ...fields, imagePullPolicy: imagePullPolicy || (isLatest ? 'Always' : 'IfNotPresent') };
}

function* compare(now: unknown, next: unknown, path: string): Generator<Difference> {
  if (Array.isArray(now) && Array.isArray(next)) return yield* compareLists(now, next, path);
  if (isMap(now) && isMap(next)) {
    for (const key of new Set([...Object.keys(now ?? {}), ...Object.keys(next ?? {})]))
      yield* compare(now?.[key], next?.[key], `${path}.${key}`);
    if ((now === undefined) === (next === undefined) || Object.keys(now ?? next ?? {}).length > 0) return;
  }
  if (canonicalValue(now, path) !== canonicalValue(next, path)) yield { path, now, next };
}

const isMap = (value: unknown): value is Fields | undefined =>
  value === undefined || (isFields(value) && !Array.isArray(value));

/** Matches list items by name where possible, so that an insertion does not show up as a change to every later item. */
function* compareLists(now: readonly unknown[], next: readonly unknown[], path: string): Generator<Difference> {
  const [a, b] = [byName(now), byName(next)];
  for (const name of new Set([...a.keys(), ...b.keys()]))
    if (a.has(name) && b.has(name)) yield* compare(a.get(name), b.get(name), `${path}[${name}]`);
    else yield { path: `${path}[${name}]`, now: a.get(name), next: b.get(name) };
  // Order matters too: an env variable can refer only to earlier ones, and init containers run in order.
  const [orderNow, orderNext] = [[...a.keys()].filter((key) => b.has(key)), [...b.keys()].filter((key) => a.has(key))];
  if (orderNow.join() !== orderNext.join()) yield { path: `${path}.order`, now: orderNow, next: orderNext };
}

function byName(items: readonly unknown[]): Map<string, unknown> {
  const named = new Map<string, unknown>();
  for (const [index, item] of items.entries()) {
    let name = String((isFields(item) && (item.mountPath ?? item.name)) || index);
    while (named.has(name)) name += '+';
    named.set(name, item);
  }
  return named;
}

function canonicalValue(value: unknown, path: string): string | undefined {
  if (value === undefined || isFields(value)) return JSON.stringify(value);
  const text = String(value);
  // A digest identifies the image, so ignore the repository and the tag.
  if (path.endsWith('].image')) return text.replace(/.*@/, '@');
  return /\.resources\.(limits|requests)\.|\.(sizeLimit|divisor)$/.test(path) ? parseQuantity(text) : text;
}

/** Normalizes a quantity, because the API server rewrites `0.5` to `500m` and `1024Mi` to `1Gi`. */
function parseQuantity(quantity: string): string {
  const [, digits, prefix = '', binary] = /^([\d.]+(?:[eE][+-]?\d+)?)(?:([mkKMGTPE])(i)?)?$/.exec(quantity) ?? [];
  if (digits === undefined) return quantity;
  const power = prefix === '' ? 0 : prefix === 'm' ? -1 : 'KMGTPE'.indexOf(prefix.toUpperCase()) + 1;
  return (Number(digits) * (binary ? 1024 : 1000) ** power).toPrecision(15);
}
