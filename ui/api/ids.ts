/** Converts a member or lease ID from decimal, as in `/v3/`, to hex, as etcdctl displays it. */
export const hexOf = (decimal: string): string => BigInt(decimal).toString(16);
export const decimalOf = (hex: string): string => hex.replace(/\w+/, (digits) => BigInt(`0x${digits}`).toString());
