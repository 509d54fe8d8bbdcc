import * as v from 'valibot';
import { setting, textSetting, wholeSetting } from '../../../../input/schemas/settings.ts';
import { textLike } from '../../../../input/schemas/shapes.ts';

const address = v.pipe(
  v.string(),
  v.check(
    (text) => text === '' || (/^https?:\/\/[^\s?#,]+$/i.test(text) && URL.canParse(text)),
    'must be one http or https URL, without a query',
  ),
);

export const externalSchemaRegistry = v.object({
  url: setting(
    address,
    '',
    "The URL of a registry with Confluent's API. If it is set, the broker decodes and encodes with its schemas in place of the built-in registry's, and never changes it.",
  ),
  user: textSetting('', "The user or API key for that registry's basic authentication."),
  password: textSetting('', "That user's password or API secret.", { secret: true }),
  token: setting(
    textLike(/^[!-~]*$/, 'printable ASCII without spaces'),
    '',
    'A bearer token for that registry, in place of a user.',
    { secret: true },
  ),
  timeoutMs: wholeSetting([1, 60_000], 2_000, 'The time limit of one request to that registry.'),
});

export type ExternalSettings = v.InferOutput<typeof externalSchemaRegistry>;

/** The registry's address without credentials. */
export function shownAddress(url: string): string {
  const { origin, pathname } = new URL(url);
  return origin + pathname.replace(/\/$/, '');
}
