/**
 * Thrown for data that is valid but that this version must not serve, because it cannot read or protect part of it. The
 * member stops before it serves any request, and leaves the data unchanged for a server that supports it.
 */
export class Unservable extends Error {
  override readonly name = 'Unservable';

  constructor(
    reason: string,
    readonly whatToDo: string,
  ) {
    super(reason);
  }
}
