import { bindingId } from '../estate.ts';
import { keyOf, type Subscriber } from '../steps.ts';
import { readBinding } from './plan/source-estate.ts';
import type { SourceApi } from './source-api.ts';

/** A warning for each of these bindings that RabbitMQ lacks although it has the exchange. */
export async function describeMissingBindings(
  api: SourceApi,
  subscribers: readonly Subscriber[],
): Promise<readonly string[]> {
  if (subscribers.length === 0) return [];
  const exchanges = new Set((await api.exchanges()).map(keyOf));
  const present = new Set((await api.bindings()).map((one) => bindingId(readBinding(one))));
  return subscribers.flatMap(({ vhost, name, label, bindings }) =>
    bindings.flatMap(({ exchange: source, key, toExchange, arguments: given }) => {
      const kind = toExchange === undefined ? 'queue' : 'exchange';
      const id = bindingId({ vhost, source, key, kind, destination: toExchange ?? name, arguments: given });
      if (present.has(id) || !exchanges.has(keyOf({ vhost, name: source }))) return [];
      const to = toExchange === undefined ? '' : ` to exchange '${toExchange}'`;
      return `Not forwarded to ${label}: RabbitMQ lacks the binding '${key}' from exchange '${source}'${to}. It takes effect when the publishers have moved.`;
    }),
  );
}
