/** The Chinese translations. The English text is the key, so the compiler reports a missing translation. */
import { clusterTexts } from '../chinese/cluster';
import { commonTexts } from '../chinese/common';
import { consoleTexts } from '../chinese/console';
import { dataTexts } from '../chinese/data';
import { healthTexts } from '../chinese/health';
import { usageTexts } from '../chinese/usage';

export const chinese = {
  ...clusterTexts,
  ...commonTexts,
  ...consoleTexts,
  ...dataTexts,
  ...healthTexts,
  ...usageTexts,
} as const;
