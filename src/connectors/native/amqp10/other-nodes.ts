import { ByteReader, ByteWriter } from '../../../base/bytes.js';
import type { ConnectorPeers } from '../../kit/cluster-nodes.js';
import { AmqpError } from '../../../transport/amqp10/types/errors.js';
import type { Server } from './peer.js';

const DURABLES = 'native.amqp10-durables';
const DYNAMIC_NODES = 'native.amqp10-dynamic-nodes';
const ANSWER_MS = 3_000;

/** In a cluster: reaches the dynamic nodes and durable subscriptions of the clients of other nodes. */
export class OtherNodes {
  readonly #peers: ConnectorPeers;
  /** The last delivery to each dynamic node, which the next one must not overtake. */
  readonly #deliveries = new Map<string, Promise<unknown>>();

  constructor(peers: ConnectorPeers, { nodes, durables }: Pick<Server, 'nodes' | 'durables'>) {
    this.#peers = peers;
    nodes.suffix = `@${peers.self}`;
    peers.serve(DURABLES, async (key) => Uint8Array.of(Number(durables.has(Buffer.from(key).toString()))));
    peers.serve(DYNAMIC_NODES, async (body) => {
      const reader = new ByteReader(body);
      try {
        nodes.deliver(reader.text(), [Buffer.from(body.subarray(reader.at))]);
        return new Uint8Array(0);
      } catch (caught) {
        if (!(caught instanceof AmqpError)) throw caught;
        return Buffer.from(JSON.stringify([caught.condition, caught.message]));
      }
    });
  }

  /** A node that does not answer counts as having no link, because its clients are the ones that reconnect. */
  async hasDurable(key: string): Promise<boolean> {
    const answers = await Promise.allSettled(
      this.#others().map((node) => this.#peers.ask(node, DURABLES, Buffer.from(key), ANSWER_MS)),
    );
    return answers.some((one) => one.status === 'fulfilled' && one.value[0] === 1);
  }

  /** Like `DynamicNodes.deliver`. Undefined unless the address names another node. */
  deliver(address: string, payload: Buffer): Promise<void> | undefined {
    const node = this.#others().find((id) => address.endsWith(`@${id}`));
    if (node === undefined) return undefined;
    const writer = new ByteWriter(address.length + 8 + payload.length);
    writer.text(address);
    writer.bytes(payload);
    const send = async (): Promise<void> => {
      const refusal = await this.#peers.ask(
        node,
        DYNAMIC_NODES,
        writer.buffer.subarray(0, writer.length),
        ANSWER_MS,
      );
      if (refusal.length > 0)
        throw new AmqpError(...(JSON.parse(Buffer.from(refusal).toString()) as [string, string]));
    };
    const sent = Promise.resolve(this.#deliveries.get(address)).then(send, send);
    this.#deliveries.set(address, sent);
    return sent.finally(() => {
      if (this.#deliveries.get(address) === sent) this.#deliveries.delete(address);
    });
  }

  #others(): readonly string[] {
    return this.#peers.members().filter((id) => id !== this.#peers.self);
  }
}
