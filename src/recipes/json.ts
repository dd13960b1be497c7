/** The JSON values of recipes. */
import { text } from '../base/bytes.js';
import { jsonCodec, type StandardSchema } from '../client/index.js';

/** The option that validates the messages of a topic, or the inputs of tasks. */
export interface SchemaOption<Written, Read = Written> {
  /** Validates each value when it is written, and when it is read. */
  readonly schema?: StandardSchema<Written, Read> | undefined;
}

/** Like `JSON.stringify`, but throws if JSON would change a part of the value. */
export const jsonText = (value: unknown): string => text(jsonCodec().encode(value));
