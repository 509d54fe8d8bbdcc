import type { Broker } from '../../../core/broker-api.ts';

/** The same broker with some methods replaced. */
export function withMethods(broker: Broker, replaced: Partial<Broker>): Broker {
  const methods = new Map<PropertyKey, unknown>(Object.entries(replaced));
  return new Proxy(broker, {
    get(target, name): unknown {
      const known = methods.get(name);
      if (known !== undefined) return known;
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== 'function') return value;
      // Methods use private fields, which a proxy does not have.
      return methods.set(name, value.bind(target)).get(name);
    },
  });
}
