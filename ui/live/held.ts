/** The moment under the cursor in the recorder, as a place in the rows. Undefined while nobody points at one: then all figures are those of now. */
import { signal } from '@preact/signals';

export const heldAt = signal<number | undefined>(undefined);
