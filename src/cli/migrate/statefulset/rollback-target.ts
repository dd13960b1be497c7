/** The etcd that the pods roll back to: its version, and a pod template that runs exactly that version. */
import { shellCommand } from '../../../base/text/shell-word.js';
import { type Finding, note, obstacle } from '../findings.js';
import type { Workload } from './workload.js';

/** `version` is `--etcd-version`, or empty to use the image tag. The chart later verifies that the members run it. */
export function rollbackTarget(workload: Workload, version: string, findings: Finding[]) {
  const { set, etcd, firstPod } = workload;
  const { image = '' } = etcd;
  const tagged = /:v?(3\.\d+)\b[^/]*$/.exec(image.replace(/@.*/, ''))?.[1];
  if (tagged === undefined && version === '')
    findings.push(
      obstacle(
        `The tag of ${image} does not name etcd's version, which going back depends on.`,
        'Ask the pod, and repeat this command with the answer as --etcd-version:',
        `${shellCommand('kubectl exec', firstPod, { namespace: set.metadata.namespace ?? 'default', container: etcd.name })} -- etcd --version`,
      ),
    );
  const isPinned = tagged !== undefined || image.includes('@');
  return { etcdVersion: version || tagged, podTemplate: isPinned ? set.spec.template : pinImage(workload, findings) };
}

/** Whether the chart finds a separate WAL directory in the old pods. `_checks.tpl` has the same pattern. */
export function hasSeparateWal({ pod }: Workload): boolean {
  const [found] =
    /(-wal-dir|ETCD_WAL_DIR(","value":)?)[=", \\]+[^" ]*\/wal\b/.exec(JSON.stringify(pod.containers)) ?? [];
  return found !== undefined && !found.endsWith('/member/wal');
}

/** Pins the image by digest, because a tag such as `latest` may name another version at the time of a rollback. */
function pinImage({ objects, set, etcd, pod, podNames }: Workload, findings: Finding[]) {
  const running = podNames.map((name) => {
    const status = objects.find('Pod', name)?.status?.containerStatuses?.find((each) => each.name === etcd.name);
    return status?.imageID?.replace(/^[\w-]+:\/\//, '');
  });
  const [image] = running;
  if (!image?.includes('@sha256:') || running.some((other) => other !== image)) {
    findings.push(
      note(
        `Going back runs whatever ${etcd.image} is by then, because the pods do not report one digest.`,
        'Name an exact image in takeover.podTemplate.',
      ),
    );
    return set.spec.template;
  }
  findings.push(note(`Going back runs ${image}, which the pods run now.`));
  const containers = pod.containers.map((container) => (container === etcd ? { ...container, image } : container));
  return { ...set.spec.template, spec: { ...pod, containers } };
}
