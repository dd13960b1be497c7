/** The words for findings about memory and the other limits of a process. */
import type { Advice } from '../template.js';
import { disarmStep } from './steps.js';

const freeMemorySteps = [
  { text: "Raise the memory limit of the member's container or service, and restart the member." },
  {
    text: 'Or delete keys. A compaction does not free the keys deleted in the latest revision, so delete or update one more key afterwards.',
  },
  {
    text: 'If no key is left to delete or update, disarm any alarm and write a placeholder key instead:',
    command: 'quoratectl put compact_rev_key 0',
  },
  {
    text: 'Deleting raises the revision, so run quoratectl doctor afterwards to get the revision to compact to. Then compact:',
    command: 'quoratectl compaction --physical {revision}',
  },
] as const;

export const memoryAdvice = {
  stateHigh: {
    title: 'The data is close to filling the memory of {name}.',
    text: 'It needs {usedBytes} of the {limitBytes} available for it. Beyond that, this member may be killed. When most members are near their limits, the cluster rejects new keys.',
    steps: freeMemorySteps,
  },
  stateRefuses: {
    title: 'New keys are rejected, because {name} is low on memory.',
    text: 'The data needs {usedBytes} of the {limitBytes} available for it. Updates and deletes still work. New keys are accepted again once there is room.',
    steps: freeMemorySteps,
  },
  stateFull: {
    title: 'The data fills the memory of {name}.',
    text: 'It needs {usedBytes} of the {limitBytes} available for it. The cluster rejects writes.',
    steps: [...freeMemorySteps, disarmStep],
  },
  leasesFillMemory: {
    title: 'Leases fill the memory of {name}.',
    text: 'They take {usedBytes} of {limitBytes}. Deleting keys does not free them.',
    steps: [
      {
        text: 'List them, and look up their clients at /quorate/lease-clients?ids=ID:',
        command: 'quoratectl lease list',
      },
      {
        text: 'Stop the client that leaks them, and revoke its leases, which deletes their keys:',
        command: 'quoratectl lease revoke ID',
      },
    ],
  },
  watchesFillMemory: {
    title: 'Watches fill the memory that {name} has for them.',
    text: 'They take {usedBytes} of {limitBytes}. Beyond that, new watches are refused.',
    steps: [
      {
        text: 'Restart the client that leaks them. Run as root, quoratectl doctor names the clients with the most watches.',
      },
    ],
  },
  memoryHigh: {
    title: '{name} is nearly out of memory.',
    text: 'It is using {usedBytes} of its {limitBytes} limit. It will be killed if it reaches the limit.',
    steps: [{ text: "Raise the memory limit of the member's container or service." }],
  },
  heapHigh: {
    title: 'The heap of {name} is nearly full.',
    text: 'It is using {usedBytes} of its {limitBytes} limit. It will crash if it reaches the limit.',
    steps: [
      { text: "Raise the memory limit of the member's container or service, and restart the member." },
      { text: 'If the member runs from the npm package, also raise --max-old-space-size in NODE_OPTIONS.' },
    ],
  },
  descriptorsHigh: {
    title: '{name} is running out of file descriptors.',
    text: 'It is using {n} of {limit}. Near the limit, it rejects new connections.',
    steps: [{ text: "Raise the member's open file limit, or find the client that is opening so many connections." }],
  },
} as const satisfies Record<string, Advice>;
