/** Reports a merge, and lets the user resolve its conflicts. */
import { t } from '../app/texts';
import { whole } from '../components/format';
import type { Merging } from './drafts';
import type { Conflict } from './merge';

export interface MergeNoticeProps {
  readonly merging: Merging;
  /** The revision of the other writer's value. */
  readonly revision: number;
  readonly onChoose: (merging: Merging) => void;
  readonly onUndo: () => void;
}

export function MergeNotice({ merging, revision, onChoose, onUndo }: MergeNoticeProps) {
  const { merge, choices } = merging;
  const choose = (name: string, isTheirs: boolean) =>
    onChoose({ ...merging, choices: new Map(choices).set(name, isTheirs) });
  return (
    <div class="theirs" role="alert">
      <b>
        {t('Someone else saved first, at revision {n}. Both changes are merged below, but not saved yet.', {
          n: whole(revision),
        })}
      </b>
      {merge.conflicts.map((conflict) => (
        <Choice key={conflict.name} conflict={conflict} isTheirs={choices.get(conflict.name)} onChoose={choose} />
      ))}
      <button type="button" onClick={onUndo}>
        {t('Keep only my version')}
      </button>
    </div>
  );
}

interface ChoiceProps {
  readonly conflict: Conflict;
  /** Undefined until the user has chosen. */
  readonly isTheirs: boolean | undefined;
  readonly onChoose: (name: string, isTheirs: boolean) => void;
}

function Choice({ conflict: { name, mine, theirs }, isTheirs, onChoose }: ChoiceProps) {
  const sides = [
    [false, t('yours'), mine],
    [true, t('theirs'), theirs],
  ] as const;
  return (
    <fieldset class="conflict">
      <legend>
        {t('Conflict in')} <code>{name}</code>
      </legend>
      <span class="pair">
        {sides.map(([side, label, value]) => (
          <button key={label} type="button" aria-pressed={isTheirs === side} onClick={() => onChoose(name, side)}>
            {label}: <code>{value ?? t('removed')}</code>
          </button>
        ))}
      </span>
    </fieldset>
  );
}
