import { BrokerError } from '../../../src/core/errors.ts';
import type { Bus, BusHandlers, BusStream, Member } from '../../../src/cluster/contract.ts';

/** The bus of a single node. Services can be registered, but there is no other node to call. */
export class LocalBus implements Bus {
  readonly #services = new Set<string>();

  async request(member: Member): Promise<Uint8Array> {
    throw noPeer(member);
  }

  async open(member: Member): Promise<BusStream> {
    throw noPeer(member);
  }

  serve(service: string, _handlers: BusHandlers): () => void {
    if (this.#services.has(service))
      throw new BrokerError('already-exists', `Service ${service} is already registered`);
    this.#services.add(service);
    return () => void this.#services.delete(service);
  }

  async close(): Promise<void> {
    this.#services.clear();
  }
}

function noPeer(member: Member): BrokerError {
  return new BrokerError(
    'unavailable',
    `Cannot reach node ${member.id}: this broker is not part of a cluster`,
  );
}
