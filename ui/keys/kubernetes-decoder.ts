/** The lazily loaded decoder for Kubernetes objects. Most of its size is the field table. */
export { changedFields, readStored, shownFields } from '../../src/kubernetes/stored';
export { jsonOf, leavesOf } from '../../src/kubernetes/tree';
