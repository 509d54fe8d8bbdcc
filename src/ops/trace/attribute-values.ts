import type { KeptContent } from './store.ts';
import { headersInMetadata } from '../../connectors/kit/portable/metadata-headers.ts';

/** SDKs write one property as `correlation-id`, `correlationId`, `CorrelationID` and `correlation_id`. */
function fold(name: string): string {
  return name.toLowerCase().replaceAll(/[-_]/g, '');
}

function lookUp(
  table: Readonly<Record<string, string | undefined>> | undefined,
  name: string,
): string | undefined {
  const folded = fold(name);
  return Object.entries(table ?? {}).find(([key, value]) => value !== undefined && fold(key) === folded)?.[1];
}

/** The values that a name in a condition has in a message: those of the attribute, or else that of the property which SDKs call so. */
export function attributeValues(
  name: string,
  { attributes, properties, details }: Omit<KeptContent, 'body'>,
  messageId: string,
): readonly string[] {
  const real = attributes.has(name) ? name : (lookUp(details?.propertyAliases, name) ?? name);
  const value =
    attributes.get(real) ??
    // A native client gets the headers of some protocols in the metadata.
    new Map(headersInMetadata(properties['metadata'] ?? '')).get(real) ??
    lookUp(properties, real) ??
    lookUp({ messageId, ...details?.propertyDefaults }, real);
  const others = details?.otherValues?.filter(([other]) => other === real).map(([, text]) => text) ?? [];
  return value === undefined ? others : [value, ...others];
}

/** Whether the message's clients see a property of this name that the trace does not have. */
export function isUntracedProperty(name: string, { details }: KeptContent): boolean {
  return details?.untracedProperties?.some((one) => fold(one) === fold(name)) === true;
}
