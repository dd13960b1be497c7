/** Why a request failed. Any error other than `Refused` means that the member's answer did not arrive. */

/** The member refused, with its own text. */
export class Refused extends Error {}

/** Why something failed, as text to show. */
export const reasonOf = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));
