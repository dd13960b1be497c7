/** Reports a merge, and lets the user resolve its conflicts. */
import { useState } from 'preact/hooks';
import { t } from '../app/texts';
import { whole } from '../components/format';
import type { Conflict, Merge } from './merge';

export interface MergeNoticeProps {
  readonly merge: Merge;
  /** The revision of the other writer's value. */
  readonly revision: number;
  readonly onText: (text: string) => void;
  readonly onUndo: () => void;
}

export function MergeNotice({ merge, revision, onText, onUndo }: MergeNoticeProps) {
  const [fromThem, setFromThem] = useState<ReadonlySet<string>>(new Set());
  const choose = (name: string, isTheirs: boolean) => {
    const chosen = new Set(fromThem);
    if (isTheirs) chosen.add(name);
    else chosen.delete(name);
    setFromThem(chosen);
    onText(merge.text(chosen));
  };
  return (
    <div class="theirs" role="alert">
      <b>
        {t('Someone else saved first, at revision {n}. Both changes are merged below, but not saved yet.', {
          n: whole(revision),
        })}
      </b>
      {merge.conflicts.map((conflict) => (
        <Choice key={conflict.name} conflict={conflict} isTheirs={fromThem.has(conflict.name)} onChoose={choose} />
      ))}
      <button type="button" onClick={onUndo}>
        {t('Keep only my version')}
      </button>
    </div>
  );
}

interface ChoiceProps {
  readonly conflict: Conflict;
  readonly isTheirs: boolean;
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
