import { tableFromJson } from '../mapping/json-headers.ts';
import type { FieldValue } from '../wire/field-table.ts';
import { decodeProperties, encodeProperties } from '../wire/properties.ts';
import type { EndpointPlan, ShovelPlan } from './plan.ts';
import type { ShovelRecord } from '../model/shovels.ts';
import type { ShovelMessage } from './session.ts';

/** What the header `x-shovelled` says besides the definition. */
export interface Passage {
  readonly clusterName: string;
  readonly sourceUri: string;
  readonly destinationUri: string;
  /** Unix ms. */
  readonly now: number;
}

/** The message as the destination gets it. Its properties keep their bytes, unless the plan changes some. Throws if it cannot read them. */
export function rewrite(
  message: ShovelMessage,
  plan: ShovelPlan,
  record: ShovelRecord,
  passage: () => Passage,
): ShovelMessage {
  const isToNamesake = plan.source.queue !== undefined && plan.source.queue === plan.destination.queue;
  const route = { ...routeAfter(plan, message), namesakeRoute: isToNamesake ? message : undefined };
  const addsHeaders = plan.addsForwardHeaders || plan.addsTimestampHeader;
  if (!addsHeaders && Object.keys(plan.properties).length === 0) return { ...message, ...route };
  const properties = { ...decodeProperties(message.properties), ...plan.properties };
  if (addsHeaders) {
    const headers = (properties.headers = new Map(properties.headers));
    const { now, ...about } = passage();
    if (plan.addsTimestampHeader)
      headers.set('x-shovelled-timestamp', { tag: 'l', value: BigInt(Math.floor(now / 1000)) });
    const earlier = headers.get('x-shovelled');
    if (plan.addsForwardHeaders)
      headers.set('x-shovelled', {
        tag: 'A',
        value: [hopOf(plan, record, about), ...(earlier?.tag === 'A' ? earlier.value : [])],
      });
  }
  return { ...route, properties: encodeProperties(properties), body: message.body };
}

type Route = Pick<ShovelMessage, 'exchange' | 'routingKey'>;

/** Where the shovel publishes a message that came with this route. */
export function routeAfter({ destination }: ShovelPlan, before: Route): Route {
  const { queue, exchange = before.exchange, key = before.routingKey } = destination;
  return queue === undefined ? { exchange, routingKey: key } : { exchange: '', routingKey: queue };
}

function hopOf(plan: ShovelPlan, { vhost, name }: ShovelRecord, passage: Omit<Passage, 'now'>): FieldValue {
  const hop = {
    'shovelled-by': passage.clusterName,
    'shovel-type': 'dynamic',
    'shovel-name': name,
    'shovel-vhost': vhost,
    'src-uri': passage.sourceUri,
    'dest-uri': passage.destinationUri,
    ...namesOf(plan.source, 'src'),
    ...namesOf(plan.destination, 'dest'),
  };
  return { tag: 'F', value: tableFromJson(hop) };
}

/** The queue, exchange and key that an endpoint has, under the keys of the definition. */
export function namesOf(
  { queue, exchange, key }: EndpointPlan,
  side: 'src' | 'dest',
): Readonly<Record<string, string>> {
  return {
    ...(queue !== undefined && { [`${side}-queue`]: queue }),
    ...(exchange !== undefined && { [`${side}-exchange`]: exchange }),
    ...(key !== undefined && { [`${side}-exchange-key`]: key }),
  };
}
