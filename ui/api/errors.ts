/** Why a request failed. Any error other than `ApiError` means that the member's answer did not arrive. */

/** An error response from the member. */
export class ApiError extends Error {}

/** The member is a learner, which does not serve this request. */
export class LearnerRejection extends ApiError {}

/** The member did not respond to a read, such as the one that precedes each change. */
export class NoChange extends Error {}

/** A write was applied, and a request that belongs to it has failed. */
export class LateFailure extends Error {}

/** Whether a write that failed may have taken effect. The write that fills the quota is stored, and fails. */
export function mayHaveApplied(cause: unknown): boolean {
  if (!(cause instanceof ApiError)) return !(cause instanceof NoChange);
  return /timed out|deadline exceeded|leader changed|server stopped|database space exceeded/.test(cause.message);
}

/** Formats an error for display. */
export const errorMessage = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

export const isDenial = (reason: string): boolean => reason.includes('permission denied');
