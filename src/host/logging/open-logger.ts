/** Opens the outputs of `--log-outputs`. */
import { fstatSync } from 'node:fs';
import type { Level } from '../../base/logger.js';
import { Journal } from './journal.js';
import { LogFile } from './log-file.js';
import { DroppedLines, LogStream, type Sink } from './log-sink.js';
import { LogWriter } from './log-writer.js';
import { LineLogger, type LogFormat } from './logger.js';
import { OldLogFiles, type Rotation } from './old-log-files.js';

export const journalOutput = 'systemd/journal';

export interface LogSettings {
  readonly level: Level;
  readonly format: LogFormat;
  /** `stderr`, `stdout`, `systemd/journal` or file paths, without duplicates. With none, all lines are discarded. */
  readonly outputs: readonly string[];
  /** Rotation settings for the file output. */
  readonly rotation?: Rotation | undefined;
}

/** Throws if an output cannot be opened. */
export function openLogger({ level, format, outputs, rotation }: LogSettings): LineLogger {
  const sinks = outputs.map((output) => {
    const dropped = new DroppedLines((loss) => log.warn('lost log lines', { output, ...loss }));
    if (output === 'stderr' || output === 'stdout') return sharedStdioSink(output, dropped);
    if (output === journalOutput) return new Journal(sharedStdioSink('stderr', dropped), dropped);
    const old = rotation && new OldLogFiles(output, rotation);
    const onError = (error: string) => log.warn('failed to rotate the log file', { output, error });
    return new LogWriter(new LogFile(output, old, onError), dropped);
  });
  const log = LineLogger.to(sinks, level, format);
  if (sinks.some(({ flush }) => flush !== undefined)) process.on('exit', () => log.flush());
  return log;
}

/** All loggers of a process share these, so that their lines keep their order. */
const stdioSinks = new Map<string, Sink>();

function sharedStdioSink(name: 'stderr' | 'stdout', dropped: DroppedLines): Sink {
  const sink = stdioSinks.get(name) ?? openStdioSink(name, dropped);
  stdioSinks.set(name, sink);
  return sink;
}

export function openStdioSink(name: 'stderr' | 'stdout', dropped: DroppedLines): Sink {
  const fd = name === 'stdout' ? 1 : 2;
  const stats = fstatSync(fd);
  // If the stream is redirected to a file, use our own writer, because Node would write synchronously.
  if (stats.isFile()) return new LogWriter({ fd, size: stats.size }, dropped);
  return new LogStream(process[name], dropped);
}
