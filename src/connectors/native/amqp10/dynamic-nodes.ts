import type { IdSource } from '../../../base/ids.ts';
import type { MessageEvents } from '../../../core/ports/observer.ts';
import type { Link, OutgoingLink, Sender, Terminus } from '../../../transport/amqp10/dialect.ts';
import { AmqpError, CONDITIONS } from '../../../transport/amqp10/types/errors.ts';
import { DYNAMIC_PREFIX } from './config.ts';

/** What may wait for the receivers of one connection's dynamic nodes. */
const WAITING_LIMITS = { messages: 4_096, bytes: 16 * 1024 * 1024 } as const;

interface Node {
  readonly owner: object;
  readonly waiting: Buffer[];
  sender: Sender<undefined> | undefined;
}

/** Mailboxes in this node's memory, mostly for replies. One lasts as long as the link that made it, and only its connection reads it. */
export class DynamicNodes {
  /** In a cluster, each address ends with the node that has its mailbox. */
  suffix = '';
  readonly #ids: IdSource;
  readonly #events: MessageEvents;
  readonly #nodes = new Map<string, Node>();
  readonly #waiting = new WeakMap<object, { messages: number; bytes: number }>();

  constructor({ ids, events }: { readonly ids: IdSource; readonly events: MessageEvents }) {
    this.#events = events;
    this.#ids = ids;
  }

  /** Returns the terminus for the answer. */
  create(owner: object, link: Link, asked: Terminus): Terminus & { readonly address: string } {
    const address = DYNAMIC_PREFIX + this.#ids.uuid() + this.suffix;
    const node: Node = { owner, waiting: [], sender: undefined };
    this.#nodes.set(address, node);
    link.onEnd(() => {
      this.#nodes.delete(address);
      // A dynamic node is no channel, so its messages have no traces.
      this.#events.countDrops('deleted', node.waiting.length);
      for (const message of node.waiting.splice(0)) this.#count(owner, message, -1);
    });
    return { ...asked, address, filter: undefined };
  }

  isOwnedBy(owner: object, address: string): boolean {
    return this.#nodes.get(address)?.owner === owner;
  }

  attach(owner: object, link: OutgoingLink, source: Terminus): void {
    const node = this.#nodes.get(source.address ?? '');
    if (node?.owner !== owner)
      throw new AmqpError(
        CONDITIONS.notFound,
        `This connection has no dynamic node '${source.address ?? ''}'`,
      );
    if (node.sender !== undefined)
      throw new AmqpError(CONDITIONS.notAllowed, 'The dynamic node has a receiver already');
    node.sender = link.accept<undefined>(
      { source: { ...source, filter: undefined } },
      { flow: () => this.#pump(node), disposition: (delivery, state) => delivery.settle(state) },
    );
    link.onEnd(() => (node.sender = undefined));
  }

  /** Throws if the node is gone or its connection has too much waiting. */
  deliver(address: string, pieces: readonly Buffer[]): void {
    const node = this.#nodes.get(address);
    if (node === undefined)
      throw new AmqpError(CONDITIONS.preconditionFailed, `There is no dynamic node '${address}'`);
    const { messages = 0, bytes = 0 } = this.#waiting.get(node.owner) ?? {};
    if (messages >= WAITING_LIMITS.messages || bytes >= WAITING_LIMITS.bytes)
      throw new AmqpError(
        CONDITIONS.resourceLimitExceeded,
        `The receiver of '${address}' does not take its messages`,
      );
    const message = Buffer.concat(pieces);
    node.waiting.push(message);
    this.#count(node.owner, message, 1);
    this.#pump(node);
  }

  #pump({ owner, waiting, sender }: Node): void {
    if (sender === undefined) return;
    while (waiting.length > 0 && sender.credit > 0 && !sender.isBlocked) {
      const message = waiting.shift() as Buffer;
      this.#count(owner, message, -1);
      sender.send(message, { context: undefined });
    }
    if (waiting.length === 0) sender.finishDrain();
  }

  #count(owner: object, message: Buffer, sign: 1 | -1): void {
    const { messages = 0, bytes = 0 } = this.#waiting.get(owner) ?? {};
    this.#waiting.set(owner, { messages: messages + sign, bytes: bytes + sign * message.length });
  }
}
