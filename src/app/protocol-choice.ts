import { settingsOf } from '../ops/config/setting.ts';
import {
  DESCRIPTORS,
  enabledConnectors,
  protocolCatalog,
  valueAt,
  type Descriptor,
} from './serving/connectors.ts';
import type { Config } from './settings.ts';

/** What `--only`, or the test kit's `protocols`, makes of its words. */
interface ProtocolChoice {
  /** Every connector's switches by key: on for the chosen protocols, and off for all others. */
  readonly switches: ReadonlyMap<string, boolean>;
  /** One line for each word that names no protocol. */
  readonly problems: readonly string[];
  /** One line for each connector that brings along a protocol which was not chosen. */
  readonly notes: readonly string[];
}

/** Takes the words of `--protocol`. `defaults` is only needed to learn the names of the listeners. */
export function chooseProtocols(words: readonly string[], defaults: Config): ProtocolChoice {
  const catalog = protocolCatalog(defaults);
  const chosen = new Set(words.flatMap((word) => catalog.select(word)?.protocols ?? []));
  const isChosen = ({ name }: { readonly name: string }): boolean => chosen.has(name);
  return {
    switches: new Map(
      DESCRIPTORS.flatMap(({ protocols, switches }) =>
        switches.map((key) => [key, protocols.some(isChosen)]),
      ),
    ),
    problems: words
      .filter((word) => catalog.select(word) === undefined)
      .map((word) => catalog.problemWith(word)),
    notes: DESCRIPTORS.filter(({ protocols }) => protocols.some(isChosen) && !protocols.every(isChosen)).map(
      ({ protocols }) => `${titlesOf(protocols)} share a connector, so they are served together`,
    ),
  };
}

/** One warning for each connector that is off although the configuration declares resources for it. */
export function unusedDeclarations(config: Config): readonly string[] {
  const enabled = enabledConnectors(config);
  // `serve` has one warning for this case, and `config` is often used to check a file that is meant for `dev`.
  if (enabled.length === 0) return [];
  return DESCRIPTORS.filter((one) => !enabled.includes(one)).flatMap(({ settings, protocols }) => {
    const keys = settingsOf(settings)
      .filter(({ kind, path }) => kind === 'declarations' && (valueAt(config, path) as unknown[]).length > 0)
      .map(({ key }) => key);
    if (keys.length === 0) return [];
    const verb = protocols.length === 1 ? 'is' : 'are';
    return [
      `${keys.join(', ')}: these resources are not created, because ${titlesOf(protocols)} ${verb} off`,
    ];
  });
}

/** Warnings about parts that the user has turned on, but whose connector is off. */
export function unusedParts(config: Config, isTurnedOn: (key: string) => boolean): readonly string[] {
  const enabled = enabledConnectors(config);
  return DESCRIPTORS.filter((one) => !enabled.includes(one)).flatMap(({ partSwitches = [], switches }) =>
    partSwitches.filter(isTurnedOn).map((key) => `${key} has no effect without ${switches.join(' or ')}`),
  );
}

function titlesOf(protocols: Descriptor['protocols']): string {
  return new Intl.ListFormat('en-GB').format(protocols.map(({ title }) => title));
}
