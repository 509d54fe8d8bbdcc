// The warnings about names of one setting that disagree.
import { describeDisagreement, disagree } from '../ops/config/rival-names.ts';
import type { Setting } from '../ops/config/setting.ts';
import type { Source } from '../ops/config/source.ts';
import { valueAt } from './serving/connectors.ts';
import { SETTINGS, type Config } from './settings.ts';

/** Settings that give one thing as text and as a file. The text counts. */
const TEXT_OR_FILE: readonly (readonly [text: string, file: string])[] = [
  ['security.certData', 'security.certFilename'],
  ['security.keyData', 'security.keyFilename'],
  ['security.caData', 'security.caFilename'],
  ['security.keyPassphrase', 'security.keyPassphraseFilename'],
  ['authentication.jwtConfig.key', 'authentication.jwtConfig.filePath'],
  ['authorization.policyData', 'authorization.filePath'],
  ['nats.keyPassphrase', 'nats.keyPassphraseFilename'],
];

/** One warning for each setting whose names disagree within a level of precedence. `sources` are in the order of their rank. */
export function disagreeingNames(sources: readonly Source[], config: Config): readonly string[] {
  // A later file is meant to override an earlier one, so each file is a level.
  const levels = [...Map.groupBy(sources, (one) => (one.name === 'file' ? one : one.name)).values()];
  const winnerOf = (setting: Setting): string =>
    sources.find((one) => one.valueOf(setting) !== undefined)?.nameOf(setting) ?? setting.environment;
  const ofOneSetting = SETTINGS.flatMap((setting) => {
    const values = levels
      .map((level) => level.flatMap((source) => source.namedValuesOf?.(setting) ?? []))
      .filter((rivals) => disagree(setting, rivals))
      .flat();
    // Two sources may read one variable.
    const distinct = values.filter(
      (one, at) => values.findIndex((other) => other.nameOf() === one.nameOf()) === at,
    );
    return distinct.length < 2 ? [] : describeDisagreement(setting, distinct, winnerOf(setting));
  });
  const ofTwoSettings = TEXT_OR_FILE.flatMap((keys) => {
    const [text, file] = keys
      .flatMap((key) => SETTINGS.filter((one) => one.key === key && valueAt(config, one.path) !== ''))
      .map(winnerOf);
    return file === undefined
      ? []
      : `${text} and ${file} are both set. ${text} counts, and the file is not read. Keep only one of them`;
  });
  return [...ofOneSetting, ...ofTwoSettings];
}
