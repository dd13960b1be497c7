/** Why a request failed. Any error other than `ApiError` means that the member's answer did not arrive. */

/** An error response from the member. */
export class ApiError extends Error {}

/** Formats an error for display. */
export const errorMessage = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

export const isDenial = (reason: string): boolean => reason.includes('permission denied');
