/** Something that is read again and again, while somebody can see it. */
import { useEffect, useState } from 'preact/hooks';
import { reasonOf } from './errors';

const restMs = 3000;
/** What is expensive for the member is asked for less often: the rest is this many times as long as the answer took. */
const restFactor = 10;
const restMsMax = 20_000;

/** `read` is taken anew whenever `subject` changes. `again` reads at once. */
export function usePolled<T>(read: () => Promise<T>, subject = '') {
  const [found, setFound] = useState<T | undefined>(undefined);
  const [refusal, setRefusal] = useState('');
  const [round, setRound] = useState(0);
  useEffect(() => {
    let isOver = false;
    const take = (answer: T) => {
      if (isOver) return;
      setFound(answer);
      setRefusal('');
    };
    const look = async () => {
      if (isOver) return;
      const beganMs = performance.now();
      if (!document.hidden) await read().then(take, (cause) => setRefusal(reasonOf(cause)));
      setTimeout(look, Math.min(restMsMax, restMs + restFactor * (performance.now() - beganMs)));
    };
    void look();
    return () => {
      isOver = true;
    };
  }, [subject, round]);
  return { found, refusal, again: () => setRound((last) => last + 1) };
}
