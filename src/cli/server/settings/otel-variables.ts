/** Reads OpenTelemetry's environment variables, as the library in etcd does. */
import type { Logger } from '../../../base/logger.js';

type Pairs = Record<string, string>;

const resourceVariable = 'OTEL_RESOURCE_ATTRIBUTES';
/** The first one that is set wins. */
const headerVariables = ['OTEL_EXPORTER_OTLP_TRACES_HEADERS', 'OTEL_EXPORTER_OTLP_HEADERS'];

export function readOtelVariables(env: NodeJS.ProcessEnv, log: Logger): { headers: Pairs; resource: Pairs } {
  const set = Object.keys(env).filter((name) => name.startsWith('OTEL_') && env[name]?.trim());
  const ignored = set.filter((name) => name !== resourceVariable && !headerVariables.includes(name));
  if (ignored.length > 0) log.warn('tracing ignores these variables', { variables: ignored });
  const pairsIn = (variable: string | undefined, isValid: (name: string, value: string) => boolean): Pairs => {
    const entries = (variable === undefined ? '' : (env[variable] ?? '')).split(',').flatMap((entry, at) => {
      const pair = pairOf(entry);
      if (pair !== undefined && isValid(...pair)) return [pair];
      // The entry itself is not logged, because a header may hold a password.
      if (entry.trim() !== '') log.warn('tracing ignores an invalid entry', { variable, position: at + 1 });
      return [];
    });
    return Object.fromEntries(entries);
  };
  const headerVariable = headerVariables.find((name) => set.includes(name));
  return { headers: pairsIn(headerVariable, isMetadata), resource: pairsIn(resourceVariable, () => true) };
}

/** Parses `name=value`, whose value is percent-encoded. */
function pairOf(entry: string): [name: string, value: string] | undefined {
  const at = entry.indexOf('=');
  const name = entry.slice(0, Math.max(0, at)).trim();
  try {
    return name === '' ? undefined : [name, decodeURIComponent(entry.slice(at + 1).trim())];
  } catch {
    return undefined;
  }
}

/** Whether gRPC allows this as text metadata. */
const isMetadata = (name: string, value: string): boolean =>
  /^[\w.-]+$/.test(name) && !/^(grpc-.*|content-type|te|connection|host)$/i.test(name) && /^[ -~]*$/.test(value);
