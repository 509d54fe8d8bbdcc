import * as v from 'valibot';
import { commaListSetting, devVariable, textSetting, wholeSetting } from '../../input/schemas/settings.ts';

export const initScriptsSettings = v.object({
  path: devVariable(
    textSetting(
      '',
      'Folder of `.sh` and `.py` scripts that run in the order of their names once the broker has started. Not available in a cluster.',
      { environment: 'POLYMQ_INIT_SCRIPTS_PATH' },
    ),
    { name: 'INIT_SCRIPTS_PATH', prefix: 'LOCALSTACK_', warns: true },
  ),
  optionalPaths: devVariable(
    commaListSetting(
      v.string(),
      '',
      "Comma-separated folders of init scripts that run first and need not exist. The container image lists LocalStack's folders here.",
    ),
    { name: 'POLYMQ_DEV_INIT_FOLDERS' },
  ),
  timeoutSeconds: wholeSetting(
    [1, 86_400],
    300,
    'Seconds after which an init script is stopped and counts as failed.',
  ),
});

export type InitScriptsConfig = v.InferOutput<typeof initScriptsSettings>;

export function hasInitScripts({ path, optionalPaths }: InitScriptsConfig): boolean {
  return path !== '' || optionalPaths !== '';
}
