/** The audit log's output. It is rotated like a log file, and never blocks a request. */
import type { Logger } from '../../base/logger.js';
import type { AuditSink } from '../../rpc/clients/audit-log.js';
import { LogFile } from './log-file.js';
import { DroppedLines } from './log-sink.js';
import { LogWriter } from './log-writer.js';
import { OldLogFiles, type Rotation } from './old-log-files.js';
import { openStdioSink } from './open-logger.js';

/** Lines are batched for this long, because one write costs more than formatting many lines. */
const batchMs = 20;

/** Throws if the file cannot be opened. */
export function openAuditFile(path: string, rotation: Rotation, log: Logger): { write: AuditSink; flush(): void } {
  const dropped = new DroppedLines(({ lines, error }) => {
    log.warn('lost audit log lines', { path, lines, error });
    write(`"dropped":${lines}`);
  });
  const onError = (error: string) => log.warn('failed to rotate the log file', { output: path, error });
  const sink =
    path === 'stdout'
      ? openStdioSink(path, dropped)
      : new LogWriter(new LogFile(path, new OldLogFiles(path, rotation), onError), dropped, batchMs);
  let last = { ms: 0, start: '' };
  const write: AuditSink = (jsonFields) => {
    const ms = Date.now();
    if (ms !== last.ms) last = { ms, start: `{"time":"${new Date(ms).toISOString()}",` };
    sink.write(`${last.start}${jsonFields}}\n`, 'info');
  };
  const flush = () => {
    sink.flush?.();
    dropped.flush();
    sink.flush?.();
  };
  process.on('exit', flush);
  return { write, flush };
}
