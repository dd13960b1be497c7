/** Rejects mistyped options that would make work run at the wrong time if they were ignored. */
import { optionsChecker } from '../base/option-checks.js';

const delayMs = ['delay', 'delaySeconds'];

export const checkAddOptions = optionsChecker('add', { names: { delayMs, priority: [] } });

export const checkReleaseOptions = optionsChecker('release', { names: { delayMs } });

export const checkScheduleOptions = optionsChecker('schedule', { names: { timeZone: ['tz'], missed: [] } });
