/** Ids of members and leases: in hex where people read them, as in etcdctl, and decimal in `/v3/`. */
export const hexOf = (decimal: string): string => BigInt(decimal).toString(16);
export const decimalOf = (hex: string): string => BigInt(`0x${hex}`).toString();
