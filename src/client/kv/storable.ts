/** Tells at compile time whether JSON preserves the values of a type. */

/** `Value` with `never` in place of each part that JSON drops or changes. A `Date`, `Map` or `Set` has such parts. */
export type Storable<Value> = unknown extends Value
  ? Value
  : Value extends string | number | boolean | null | undefined
    ? Value
    : Value extends bigint | symbol | ((...args: never) => unknown)
      ? never
      : Value extends readonly (infer Element)[]
        ? readonly Storable<Element>[]
        : { readonly [Name in keyof Value]: Storable<Value[Name]> };

/**
 * `Result` if JSON preserves `Value`, and otherwise `never`. Any other type for the second case would also reject
 * generic code, in which the compiler cannot tell which case applies.
 */
export type IfStorable<Value, Result> = unknown extends Value
  ? Result
  : [Value] extends [Storable<Value>]
    ? Result
    : never;
