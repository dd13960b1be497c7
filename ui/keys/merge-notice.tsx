/** Says that two changes were joined, and lets somebody choose where both changed the same field. */
import { useState } from 'preact/hooks';
import { t } from '../app/texts';
import { whole } from '../components/format';
import type { Conflict, Merge } from './merge';

export interface MergeNoticeProps {
  readonly merge: Merge;
  /** Of their value. */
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
        {t('Somebody was quicker, at revision {n}. Nothing was saved yet. Below, both changes are joined.', {
          n: whole(revision),
        })}
      </b>
      {merge.conflicts.map((conflict) => (
        <Choice key={conflict.name} conflict={conflict} isTheirs={fromThem.has(conflict.name)} onChoose={choose} />
      ))}
      <button type="button" onClick={onUndo}>
        {t('Only my text')}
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
        {t('Both changed')} <code>{name}</code>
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
