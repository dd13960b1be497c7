/** The versions of this server and of the etcd API that it implements. */

/** The etcd version whose API this server implements. Clients and peers choose their features by it. */
export const apiVersion = '3.7.5';
/** The lowest cluster version that members of this version claim to support, as those of etcd do. */
export const minClusterVersion = '3.0.0';
/** The lowest cluster version that we join. Older members fail permanently on newer members' log entries. */
export const joinableVersionMin = '3.5.0';
export const productVersion = '0.9.0';
