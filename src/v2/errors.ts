/** The errors of the v2 API. Codes and texts are etcd's. */
export const v2Errors = {
  keyNotFound: { code: 100, status: 404, message: 'Key not found' },
  compareFailed: { code: 101, status: 412, message: 'Compare failed' },
  notAFile: { code: 102, status: 403, message: 'Not a file' },
  notADirectory: { code: 104, status: 400, message: 'Not a directory' },
  keyExists: { code: 105, status: 412, message: 'Key already exists' },
  rootReadOnly: { code: 107, status: 400, message: 'Root is read only' },
  directoryNotEmpty: { code: 108, status: 403, message: 'Directory not empty' },
  unauthorized: { code: 110, status: 401, message: 'The request requires user authentication' },
  prevValueRequired: { code: 201, status: 400, message: 'PrevValue is Required in POST form' },
  ttlNotANumber: { code: 202, status: 400, message: 'The given TTL in POST form is not a number' },
  indexNotANumber: { code: 203, status: 400, message: 'The given index in POST form is not a number' },
  invalidField: { code: 209, status: 400, message: 'Invalid field' },
  invalidForm: { code: 210, status: 400, message: 'Invalid POST form' },
  valueOnRefresh: { code: 211, status: 400, message: 'Value provided on refresh' },
  ttlRequiredOnRefresh: { code: 212, status: 400, message: 'A TTL must be provided on refresh' },
  raftInternal: { code: 300, status: 500, message: 'Raft Internal Error' },
  watcherCleared: { code: 400, status: 400, message: 'watcher is cleared due to etcd recovery' },
  eventIndexCleared: { code: 401, status: 400, message: 'The event in requested index is outdated and cleared' },
} as const;
export type V2ErrorName = keyof typeof v2Errors;

/** Why a request was rejected. */
export interface V2Error {
  readonly error: V2ErrorName;
  /** May be empty. */
  readonly cause: string;
  /** The index of the store; 0 if the request did not reach it. */
  readonly index: number;
}
