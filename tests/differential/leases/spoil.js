/**
 * `node spoil.js FOLDER REVISION`: removes one revision from a stopped member's values. No disk fault could do that
 * unnoticed.
 */
import { openStoredValues } from '../../../dist/disk/values/stored-values.js';

const [folder, revision] = process.argv.slice(2);
const values = openStoredValues(folder, {
  onFatal: (cause) => {
    throw cause;
  },
});
values.drop(Number(revision), 0, false);
values.commit(() => values.close());
