/** The fields of Kubernetes objects that a takeover depends on. Other fields are passed on as they are. */

export type Labels = Readonly<Record<string, string>>;

export interface Selector {
  readonly matchLabels?: Labels;
  readonly matchExpressions?: readonly {
    readonly key: string;
    readonly operator: string;
    readonly values?: readonly string[];
  }[];
}

interface Named {
  readonly name: string;
}

export interface KeyReference extends Named {
  readonly key: string;
  readonly optional?: boolean;
}

export interface EnvEntry extends Named {
  readonly value?: string;
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string };
    readonly configMapKeyRef?: KeyReference;
    readonly secretKeyRef?: KeyReference;
  };
}

export interface Mount extends Named {
  readonly mountPath: string;
  readonly subPath?: string;
  readonly subPathExpr?: string;
}

export interface SecurityContext {
  readonly runAsUser?: number;
  readonly runAsGroup?: number;
  readonly fsGroup?: number;
}

type Source = Named & { readonly optional?: boolean };

export interface Container extends Named {
  readonly image?: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly EnvEntry[];
  readonly envFrom?: readonly {
    readonly prefix?: string;
    readonly configMapRef?: Source;
    readonly secretRef?: Source;
  }[];
  readonly ports?: readonly { readonly name?: string; readonly containerPort: number }[];
  readonly volumeMounts?: readonly Mount[];
  readonly lifecycle?: { readonly preStop?: { readonly sleep?: unknown } };
  readonly resources?: { readonly requests?: Labels; readonly limits?: Labels };
  readonly securityContext?: SecurityContext;
}

type Items = readonly { readonly key: string; readonly path: string }[];

export interface Volume extends Named {
  readonly secret?: { readonly secretName: string; readonly items?: Items };
  readonly configMap?: Named;
  readonly projected?: {
    readonly sources?: readonly { readonly secret?: Named & { readonly items?: Items }; readonly configMap?: Named }[];
  };
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly emptyDir?: unknown;
}

export interface PodSpec {
  readonly containers: readonly Container[];
  readonly initContainers?: readonly Container[];
  readonly volumes?: readonly Volume[];
  readonly serviceAccountName?: string;
  readonly priorityClassName?: string;
  readonly runtimeClassName?: string;
  readonly imagePullSecrets?: readonly Named[];
  readonly securityContext?: SecurityContext;
  readonly [field: string]: unknown;
}

export interface Metadata extends Named {
  readonly namespace?: string;
  readonly labels?: Labels;
  readonly annotations?: Labels;
  readonly deletionTimestamp?: string;
  readonly ownerReferences?: readonly (Named & { readonly kind: string })[];
}

export interface PodTemplate {
  readonly metadata?: Pick<Metadata, 'labels' | 'annotations'>;
  readonly spec: PodSpec;
}

export interface KubernetesObject {
  readonly kind: string;
  readonly metadata: Metadata;
}

interface Claim {
  readonly metadata: Named;
  readonly spec: {
    readonly storageClassName?: string;
    readonly volumeName?: string;
    readonly resources?: { readonly requests?: Labels };
  };
}

/** The fields that each kind has besides those of every object. */
interface Kinds {
  StatefulSet: {
    readonly status?: { readonly updateRevision?: string };
    readonly spec: {
      readonly replicas?: number;
      readonly ordinals?: { readonly start?: number };
      readonly serviceName?: string;
      readonly selector: Selector;
      readonly template: PodTemplate;
      readonly volumeClaimTemplates?: readonly Claim[];
      readonly persistentVolumeClaimRetentionPolicy?: Labels;
    };
  };
  Pod: {
    readonly spec: PodSpec;
    readonly status?: {
      readonly conditions?: readonly { readonly type: string; readonly status: string }[];
      readonly containerStatuses?: readonly (Named & {
        readonly imageID?: string;
        readonly user?: { readonly linux?: { readonly uid: number; readonly gid: number } };
      })[];
    };
  };
  Service: {
    readonly spec: {
      readonly selector?: Labels;
      readonly publishNotReadyAddresses?: boolean;
      readonly ports?: readonly { readonly targetPort?: string | number }[];
    };
  };
  NetworkPolicy: {
    readonly spec: {
      readonly podSelector?: Selector;
      readonly ingress?: readonly {
        readonly from?: readonly { readonly podSelector?: Selector; readonly namespaceSelector?: Selector }[];
        readonly ports?: readonly { readonly port?: string | number }[];
      }[];
    };
  };
  PodDisruptionBudget: { readonly spec: { readonly selector?: Selector } };
  PersistentVolumeClaim: Pick<Claim, 'spec'>;
  ConfigMap: { readonly data?: Labels };
  Secret: { readonly data?: Labels; readonly stringData?: Labels };
  Deployment: { readonly spec: { readonly template: PodTemplate } };
  ControllerRevision: { readonly data: Kinds['Deployment'] };
  DaemonSet: Kinds['Deployment'];
  ServiceAccount: unknown;
  CronJob: unknown;
  Role: unknown;
  RoleBinding: unknown;
  PersistentVolume: Pick<Claim, 'spec'>;
  StorageClass: unknown;
  PriorityClass: unknown;
  RuntimeClass: unknown;
}

export type Kind = keyof Kinds;
export type ObjectOf<K extends Kind> = KubernetesObject & Kinds[K];

/** The objects of one namespace, plus some cluster-scoped objects. */
export class Objects {
  constructor(readonly items: readonly KubernetesObject[]) {}

  all<K extends Kind>(kind: K): ObjectOf<K>[] {
    return this.items.filter((item): item is ObjectOf<K> => item?.kind === kind);
  }

  find<K extends Kind>(kind: K, name: string | undefined): ObjectOf<K> | undefined {
    return this.all(kind).find(({ metadata }) => metadata.name === name);
  }

  /** The decoded entries of a ConfigMap or a Secret. */
  dataOf(kind: 'ConfigMap' | 'Secret', name: string): Labels | undefined {
    const found = this.find(kind, name);
    const decoded = (text: string) => (kind === 'Secret' ? Buffer.from(text, 'base64').toString() : text);
    return found && Object.fromEntries(Object.entries(found.data ?? {}).map(([key, text]) => [key, decoded(text)]));
  }
}

/** Returns a kubectl resource reference, such as `service/etcd`. */
export const referenceTo = ({ kind, metadata }: KubernetesObject): string => `${kind.toLowerCase()}/${metadata.name}`;

export const isReady = ({ metadata, status }: ObjectOf<'Pod'>): boolean =>
  !metadata.deletionTimestamp &&
  status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true;

export function matchesSelector({ matchLabels = {}, matchExpressions = [] }: Selector, labels: Labels): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const has = labels[key] !== undefined && (values === undefined || values.includes(labels[key]));
      return has === (operator === 'In' || operator === 'Exists');
    })
  );
}
