import * as v from 'valibot';
import { inDev, switchSetting } from '../../input/schemas/settings.js';

export const testApiSettings = v.object({
  enable: inDev(
    switchSetting(
      'Serves the routes under `/api/v1/test`, which delete all messages, move the clock and inject faults. ' +
        'Never turn it on in production. It is not available in a cluster.',
    ),
    true,
  ),
});

export const strictSettings = v.object({
  enable: switchSetting(
    'Strict mode: refuses requests that the real service refuses, and test checks that can never fail. Otherwise they get a warning. `--strict` is short for it.',
  ),
});
