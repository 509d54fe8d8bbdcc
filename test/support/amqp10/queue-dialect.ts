import { ACCEPTED } from '../../../src/transport/amqp10/delivery-state.ts';
import type { Dialect, IncomingLink, OutgoingLink, Sender } from '../../../src/transport/amqp10/dialect.ts';
import { splitMessage } from '../../../src/transport/amqp10/message/sections.ts';
import { messagePieces } from '../../../src/transport/amqp10/message/build.ts';
import { RequestNodes } from '../../../src/transport/amqp10/request-nodes.ts';
import { readPlain } from '../../../src/transport/amqp10/sasl.ts';
import { AmqpError, CONDITIONS } from '../../../src/transport/amqp10/types/errors.ts';
import { of } from '../../../src/transport/amqp10/types/value.ts';

interface Stored {
  readonly bare: Buffer;
  deliveryCount: number;
}

/** The smallest useful dialect: queues in memory, the node `$echo`, and the password `secret`. The address `missing` does not exist. */
export class QueueDialects {
  readonly #queues = new Map<string, { messages: Stored[]; pumps: Set<() => void> }>();

  create(): Dialect {
    const nodes = new RequestNodes();
    return {
      sasl: {
        mechanisms: ['ANONYMOUS', 'PLAIN'],
        isRequired: false,
        authenticate: async (mechanism, response) =>
          mechanism === 'ANONYMOUS' || readPlain(response)?.password === 'secret',
      },
      open: () => ({ containerId: 'queues', properties: { product: of.string('test') } }),
      attach: (link) => {
        const { address = '' } =
          (link.direction === 'incoming' ? link.request.target : link.request.source) ?? {};
        if (address === 'missing') throw new AmqpError(CONDITIONS.notFound, 'There is no such queue');
        if (address === '$echo') nodes.attach(link, address, ({ body }) => ({ body }));
        else if (link.direction === 'incoming') this.#publish(link, address);
        else this.#consume(link, address);
      },
      closed: () => undefined,
    };
  }

  #queue(address: string): { messages: Stored[]; pumps: Set<() => void> } {
    const queue = this.#queues.get(address) ?? { messages: [], pumps: new Set() };
    this.#queues.set(address, queue);
    return queue;
  }

  #put(address: string, message: Stored): void {
    const queue = this.#queue(address);
    queue.messages.push(message);
    for (const pump of queue.pumps) pump();
  }

  #publish(link: IncomingLink, address: string): void {
    link.accept(
      {},
      {
        message: (delivery) => {
          this.#put(address, { bare: splitMessage(delivery.payload).bare, deliveryCount: 0 });
          delivery.settle(ACCEPTED);
        },
      },
    );
  }

  #consume(link: OutgoingLink, address: string): void {
    const { messages, pumps } = this.#queue(address);
    const pump = (): void => {
      while (sender !== undefined && sender.credit > 0 && !sender.isBlocked && messages.length > 0) {
        const context = messages.shift()!;
        const header = { deliveryCount: context.deliveryCount++ };
        sender.send(messagePieces({ header, body: context.bare }), { context });
      }
      if (messages.length === 0) sender?.finishDrain();
    };
    const sender: Sender<Stored> | undefined = link.accept<Stored>(
      {},
      {
        flow: pump,
        disposition: (delivery, state) => {
          delivery.settle(state);
          if (state?.kind !== 'accepted') this.#put(address, delivery.context);
        },
        abandoned: (deliveries) => deliveries.forEach(({ context }) => this.#put(address, context)),
      },
    );
    pumps.add(pump);
    link.onEnd(() => pumps.delete(pump));
  }
}
