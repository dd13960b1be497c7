// @ts-check
/** The programs of Kubernetes, as conda-forge builds them. They are installed once, in `tmp/`. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../harness/programs.js';

/** 1.33 is the last release whose kubeadm sets up etcd 3.5. */
export const kubernetesVersion = '1.33.4';

/** Returns the folder that has `kubeadm`, `kube-apiserver` and `kubectl`. */
export function kubernetesPrograms() {
  const prefix = join(root, 'tmp', 'conda', `kubernetes-server-${kubernetesVersion}`);
  const folder = join(prefix, 'bin');
  if (['kubeadm', 'kube-apiserver', 'kubectl'].every((name) => existsSync(join(folder, name)))) return folder;
  const packages = ['server', 'client'].map((name) => `kubernetes-${name}=${kubernetesVersion}`);
  const args = ['create', '--yes', '--prefix', prefix, '--override-channels', '--channel', 'conda-forge', ...packages];
  const { error, status, stderr } = spawnSync('micromamba', args, { encoding: 'utf8' });
  if (error !== undefined) throw new Error(`this needs micromamba on the PATH: ${error.message}`);
  if (status !== 0) throw new Error(`could not install Kubernetes ${kubernetesVersion}:\n${stderr}`);
  return folder;
}
