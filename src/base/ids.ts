/** Marks `T` at compile time, so that one kind of id cannot be passed for another. */
type Brand<T, Name extends string> = T & { readonly __name: Name };

/** The id of a raft member, unsigned 64 bits. It is printed as lower-case hex without leading zeros. */
export type MemberId = Brand<bigint, 'MemberId'>;
/** The id of a cluster, unsigned 64 bits. It is derived from the ids of the first members. */
export type ClusterId = Brand<bigint, 'ClusterId'>;
/** The id of a lease, signed 64 bits as in etcd. Negative ids are valid, and 0 means "no lease". */
export type LeaseId = Brand<bigint, 'LeaseId'>;

export const noMember = 0n as MemberId;
export const noLease = 0n as LeaseId;

/** Formats an id as etcd does in logs, paths and headers: `7601040239782319370n` -> `"697c51d377acd50a"`. */
export function idToHex(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

/** Formats an id with 16 digits, as etcdctl prints a lease's. */
export const idToPaddedHex = (id: bigint): string => idToHex(id).padStart(16, '0');

/** Parses an id that `idToHex` has formatted. Returns undefined if the text is not an id. */
export function idFromHex(hex: string): bigint | undefined {
  return /^[0-9a-f]{1,16}$/i.test(hex) ? BigInt(`0x${hex}`) : undefined;
}
