// @ts-check
/** The programs of Kubernetes, as conda-forge builds them. They are installed once, in `tmp/`. */
import { condaFolder } from '../programs.js';

/** 1.33 is the last release whose kubeadm sets up etcd 3.5. */
export const kubernetesVersion = process.env.KUBERNETES_VERSION ?? '1.33.4';

const helmVersion = process.env.HELM_VERSION ?? '4.2.0';

/** Returns the folder that has `kubeadm`, `kube-apiserver`, `kubelet` and `kubectl`. */
export const kubernetesPrograms = () =>
  condaFolder(`kubernetes-server=${kubernetesVersion}`, `kubernetes-client=${kubernetesVersion}`);

/** Returns the folder that has `helm`. */
export const helmFolder = () => condaFolder(`kubernetes-helm=${helmVersion}`);
