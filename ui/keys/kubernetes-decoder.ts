/** What is loaded for the objects of Kubernetes. Most of it is the table of their fields. */
export { changedFields, readStored, shownFields } from '../../src/kubernetes/stored';
export { jsonOf, leavesOf } from '../../src/kubernetes/tree';
