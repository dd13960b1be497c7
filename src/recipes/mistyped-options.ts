/** Rejects mistyped options that would make work run at the wrong time if they were ignored. */
import { checkOf } from '../base/option-checks.js';

const delayMs = ['delay', 'delaySeconds'];

export const checkAddOptions = checkOf('add', { names: { delayMs, priority: [] } });

export const checkReleaseOptions = checkOf('release', { names: { delayMs } });

export const checkScheduleOptions = checkOf('schedule', { names: { timeZone: ['tz'], missed: [] } });
