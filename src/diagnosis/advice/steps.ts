/** Steps that the advice on several subjects shares. */

export const deleteFilesStep = {
  text: 'Delete other files on that disk, or expand it. Do not delete files in the data directory.',
} as const;

export const shrinkDataSteps = [
  {
    needs: 'dataBytes',
    text: 'Or shrink the database, which uses {dataBytes}. Delete keys that you no longer need:',
    command: 'quoratectl del --prefix PREFIX',
  },
  {
    needs: 'dataBytes',
    text: 'Deleting raises the revision, so run quoratectl doctor afterwards to get the revision to compact to. Then compact:',
    command: 'quoratectl compaction --physical {revision}',
  },
  { needs: 'dataBytes', text: 'Reclaim the space:', command: 'quoratectl defrag --cluster' },
] as const;

export const disarmStep = {
  text: 'The alarm ends by itself once a quorum has room. If it stays, disarm it:',
  command: 'quoratectl alarm disarm',
} as const;

export const retryStep = {
  text: 'Retry with a longer timeout:',
  command: 'quoratectl doctor --command-timeout=5m',
} as const;

export const replaceMemberSteps = [
  { text: 'Replace it:', command: '{remove}' },
  {
    text: 'Move its data directory aside, and keep it until you are sure that nothing is missing. Then:',
    command: '{add}',
  },
  { text: 'Start it with --initial-cluster-state=existing' },
] as const;

export const acceptWritesStep = { text: 'Accept writes again:', command: 'quoratectl alarm disarm' } as const;
