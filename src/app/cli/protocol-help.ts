import type { Command } from 'commander';
import type { KindPresentation, ProtocolDescription, SendOption } from '../../connectors/kit/presentation.ts';
import { DESCRIPTORS } from '../serving/connectors.ts';

const PROTOCOLS = DESCRIPTORS.flatMap(({ protocols }) => protocols);
const PROTOCOL_NAMES = PROTOCOLS.map(({ name }) => name).join(', ');

/** What the help adds to the description of an option, by its flags. */
const ADDITIONS: Readonly<Record<string, string>> = {
  '--protocol <protocols>': PROTOCOL_NAMES,
  '--only <protocols>': PROTOCOL_NAMES,
  '--kind <kinds>': PROTOCOLS.flatMap(({ kinds }) => kinds.map(({ kind }) => kind)).join(', '),
  '--group <id>': termsFor('groupId'),
  '--dedup-id <id>': termsFor('deduplicationId'),
  '--routing-key <key>': termsFor('routingKey'),
  '--tag-type <name=type>': namesByProtocol(({ attributeTypes }) => attributeTypes?.names ?? []),
  '--property <name=value>': namesByProtocol(({ sendProperties = [] }) =>
    sendProperties.map(({ name }) => name),
  ),
};

/** Adds the protocols to the help of all commands. A command that only runs does not load the descriptors for this. */
export function addProtocolsToHelp(program: Command): void {
  const titles = new Intl.ListFormat('en-GB').format(PROTOCOLS.map(({ title }) => title));
  program.description(`One durable message broker for ${titles} clients.`);
  addToOptions(program);
}

function addToOptions(command: Command): void {
  for (const option of command.options) {
    const addition = ADDITIONS[option.flags];
    if (addition !== undefined) option.description += ` (${addition})`;
  }
  for (const subcommand of command.commands) addToOptions(subcommand);
}

/** Each protocol's term for a field of a message. */
function termsFor(field: SendOption['field']): string {
  const termOf = ({ title, kinds }: ProtocolDescription): readonly string[] => {
    const option = kinds
      .flatMap((kind) => ('sendOptions' in kind ? kind.sendOptions : []))
      .find((one) => one.field === field);
    if (option === undefined) return [];
    const names = option.withSuffix === undefined ? '' : ` for *${option.withSuffix}`;
    return [`${title}: ${option.label.toLowerCase()}${names}`];
  };
  return PROTOCOLS.flatMap(termOf).join('; ');
}

/** The names that each protocol's queues and topics have, for the protocols that have any. */
function namesByProtocol(
  namesOf: (kind: Exclude<KindPresentation, { list: 'routing' | 'groups' }>) => readonly string[],
): string {
  return PROTOCOLS.flatMap(({ title, kinds }) => {
    const names = new Set(kinds.flatMap((kind) => ('sendOptions' in kind ? namesOf(kind) : [])));
    return names.size === 0 ? [] : `${title}: ${[...names].join(', ')}`;
  }).join('; ');
}
