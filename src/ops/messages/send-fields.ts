import { attributeTags } from '../../connectors/kit/portable/message.js';
import type { AdminMessage } from '../../connectors/kit/resources/resources.js';
import type { ProtocolCatalog } from '../protocols.js';

/** Why a kind of resource does not take a message's properties or attribute types. Its connector checks their values. */
export function sendFieldsProblem(
  catalog: ProtocolCatalog | undefined,
  kind: string,
  { attributes, fields = {}, attributeTypes = new Map() }: AdminMessage,
): string | undefined {
  const found = catalog?.connectors
    .flatMap(({ protocols }) => protocols.flatMap(({ kinds }) => kinds))
    .find((one) => one.kind === kind);
  const declared = found !== undefined && 'sendOptions' in found ? found : undefined;
  const names = declared?.sendProperties?.map(({ name }) => name) ?? [];
  const unknown = Object.keys(fields).find((name) => !names.includes(name));
  if (unknown !== undefined)
    return `Its messages have no property '${unknown}'. ${names.length === 0 ? 'They have only attributes.' : `The properties are: ${names.join(', ')}.`}`;
  if (attributeTypes.size > 0 && declared?.attributeTypes === undefined)
    return 'Its attributes are text, and have no types.';
  const tags = attributeTags(attributes);
  const missing = [...attributeTypes.keys()].find((name) => !tags.has(name));
  return missing === undefined ? undefined : `There is a type for the attribute '${missing}', but no value.`;
}
