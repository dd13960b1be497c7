/** Tells a program without a log why `startMember` does not resolve. */
import { type Fields, type Logger, silentLogger } from '../base/logger.js';
import { jsonText } from '../base/text/json.js';

/** A member first reports what it waits for after 5 s. */
const intervalMs = 6000;

/** Returns a log that drops all lines. Until `stop`, its latest advice becomes a warning of the process. */
export function warnOfSlowStart(): { readonly log: Logger; stop(): void } {
  let [latest, emitted] = ['', ''];
  const keepAdvice = (message: string, fields?: Fields) => {
    if (fields?.['what-to-do'] !== undefined) latest = `${message} ${jsonText(fields)}`;
  };
  const timer = setInterval(() => {
    if (latest !== emitted) process.emitWarning(`startMember is waiting: ${latest}`, 'Quorate');
    emitted = latest;
  }, intervalMs).unref();
  const log: Logger = Object.assign(Object.create(silentLogger), { warn: keepAdvice, error: keepAdvice });
  return { log, stop: () => clearInterval(timer) };
}
