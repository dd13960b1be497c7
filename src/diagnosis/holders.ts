/** Recognizes services by their keys, and finds the clients behind leases. For `quoratectl` and the dashboard. */
import { parseJson } from '../base/text/json.js';

export interface ServiceInstance {
  readonly service: string;
  readonly address: string;
  readonly metadata: unknown;
}

/** Parses a service registration of `quorate/recipes` or Go's `naming/endpoints`. Undefined for other key-values. */
export function parseInstance(key: string, value: string): ServiceInstance | undefined {
  if (!value.startsWith('{') || !value.includes('"Addr"')) return undefined;
  const { Op, Addr: address, Metadata: metadata = null } = Object(parseJson(value));
  if (Op !== 0 || typeof address !== 'string' || address === '') return undefined;
  const end = key.endsWith(`/${address}`) ? key.length - address.length - 1 : key.lastIndexOf('/');
  return end < 0 ? undefined : { service: key.slice(0, end), address, metadata };
}

interface Renewal {
  readonly lease: string;
  readonly client: string;
  readonly address: string;
  readonly agoMs: number;
}

export interface LeaseHolder {
  /** The user, or the name in its certificate. Empty if the client has neither. */
  readonly user: string;
  readonly address: string;
}

/** Merges the members' responses to `/quorate/lease-clients`. A client may have moved, so the latest renewal wins. */
export function holdersIn(members: readonly { readonly told: readonly Renewal[] | null }[]): Map<string, LeaseHolder> {
  const renewals = members.flatMap(({ told }) => told ?? []).sort((a, b) => b.agoMs - a.agoMs);
  return new Map(
    renewals.map(({ lease, client, address }) => [
      lease,
      { user: client.replace(/^(user:|cert:|ip:.*)/s, ''), address },
    ]),
  );
}
