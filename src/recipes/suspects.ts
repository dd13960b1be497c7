/**
 * The rule by which queues and task pools find out which job crashes its workers.
 *
 * A crash costs an attempt of every job that the process runs. If those jobs returned together each time, one bad job
 * would use up the attempts of all. So a job whose last attempt ended with its worker's lease becomes a suspect. A
 * worker runs one suspect at a time, and starts it alone.
 */

/**
 * The first attempt in which a job can be a suspect. Most crashes are not the fault of a job, so the second attempt runs
 * at full concurrency, unless it is the last.
 */
export const firstSuspectAttempt = (attemptsMax: number): number => Math.max(2, Math.min(3, attemptsMax));

/** How long a suspect and the other jobs of its worker wait for each other. It is limited, because a job may hang. */
export const isolationMs = 60_000;
