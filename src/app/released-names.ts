import type { Broker } from '../core/broker-api.js';
import type {
  Consumer,
  ConsumeRequest,
  Delivery,
  DispatchMode,
  ReceiveRequest,
} from '../core/queue-types.js';

type WithHandOut<Request> = Omit<Request, 'dispatchMode'> & { readonly handOut: DispatchMode };

/** The broker of `startPolymq`. It also has the names that earlier releases used. */
export interface PublicBroker extends Broker {
  /** `handOut` is the older name of `dispatchMode`. */
  receive(request: ReceiveRequest | WithHandOut<ReceiveRequest>): Promise<readonly Delivery[]>;
  consume(request: ConsumeRequest | WithHandOut<ConsumeRequest>): Consumer;
  /** The older name of `resourceAlarms`. */
  readonly shortages: Broker['resourceAlarms'];
  /** The older name of `pendingDeadLetters`. */
  readonly lettersInto: Broker['pendingDeadLetters'];
}

const publicBrokers = new WeakMap<Broker, PublicBroker>();

export function withReleasedNames(broker: Broker): PublicBroker {
  const known = publicBrokers.get(broker);
  if (known !== undefined) return known;
  const released: Pick<PublicBroker, 'receive' | 'consume' | 'shortages' | 'lettersInto'> = {
    receive: (request) =>
      broker.receive('handOut' in request ? { ...request, dispatchMode: request.handOut } : request),
    consume: (request) =>
      broker.consume('handOut' in request ? { ...request, dispatchMode: request.handOut } : request),
    shortages: () => broker.resourceAlarms(),
    lettersInto: (channel) => broker.pendingDeadLetters(channel),
  };
  const proxy = new Proxy(broker, {
    get(target, name): unknown {
      const value: unknown = Reflect.get(Object.hasOwn(released, name) ? released : target, name);
      // Methods use private fields, which a proxy does not have.
      return typeof value === 'function' ? value.bind(target) : value;
    },
  }) as PublicBroker;
  publicBrokers.set(broker, proxy);
  return proxy;
}
