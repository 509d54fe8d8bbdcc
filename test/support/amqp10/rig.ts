import { BodyBudget } from '../../../src/base/body-budget.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { serveConnection } from '../../../src/transport/amqp10/connection.ts';
import type { DeliveryState } from '../../../src/transport/amqp10/delivery-state.ts';
import type {
  AttachAnswer,
  Connection,
  Dialect,
  IncomingDelivery,
  IncomingHandler,
  IncomingLink,
  Link,
  OutgoingDelivery,
  OutgoingLink,
} from '../../../src/transport/amqp10/dialect.ts';
import type { Limits } from '../../../src/transport/amqp10/limits.ts';
import type { ErrorInfo } from '../../../src/transport/amqp10/types/errors.ts';
import { attachFields, WireClient, type WireAttach } from '../protocol-helpers/amqp10-wire.ts';
import { MemoryStream } from './memory-stream.ts';
import { quietTurns } from '../harness/turns.ts';

/** Lets both ends work off what they have. Nothing in a rig waits for I/O, so a fixed number of ticks is enough. */
export async function settled(): Promise<void> {
  await quietTurns(8);
}

/** A connection in memory whose dialect only records, so that a test plays both the client and the dialect. */
export class Rig {
  readonly clock = new ManualClock();
  readonly bodies = new BodyBudget(2 ** 24, this.clock);
  readonly client: WireClient;
  readonly stream: MemoryStream;
  readonly connection: Connection;
  readonly links: Link[] = [];
  readonly closes: (ErrorInfo | undefined)[] = [];
  readonly logged: string[] = [];

  constructor(limits: Partial<Limits> = {}, dialect: Partial<Dialect> = {}) {
    const [near, far] = MemoryStream.pair();
    const log = { ...silentLog, error: (text: string) => this.logged.push(text) };
    const whole: Dialect = {
      sasl: { mechanisms: ['PLAIN'], isRequired: false, authenticate: () => true },
      open: () => ({ containerId: 'rig' }),
      attach: (link) => void this.links.push(link),
      closed: (error) => this.closes.push(error),
      ...dialect,
    };
    this.stream = far;
    this.client = new WireClient(near);
    this.connection = serveConnection(
      far,
      { bodies: this.bodies, clock: this.clock, log },
      () => whole,
      limits,
    );
  }

  /** The names of the frames that have arrived since the last call. */
  async names(): Promise<unknown[]> {
    await settled();
    return this.client.frames.splice(0).map(({ name }) => name);
  }

  /** The link of an attach that has not been answered. */
  async offered(link: Partial<WireAttach> = {}): Promise<Link> {
    this.client.write('attach', attachFields({ handle: 0, role: 'sender', address: 'a', ...link }));
    await settled();
    return this.links.at(-1)!;
  }

  /** A link with handle 0 on which the client sends. */
  async incoming(handler: Partial<IncomingHandler> = {}, answer: AttachAnswer = {}) {
    const link = (await this.offered()) as IncomingLink;
    const deliveries: IncomingDelivery[] = [];
    link.accept(answer, { message: (delivery) => void deliveries.push(delivery), ...handler });
    await this.names();
    return { link, deliveries };
  }

  /** A link on which the client receives. The context of a delivery is a number. */
  async outgoing(handle = 0) {
    const link = (await this.offered({ handle, role: 'receiver' })) as OutgoingLink;
    const seen = {
      flows: 0,
      dispositions: [] as [OutgoingDelivery<number>, DeliveryState | undefined][],
      abandoned: [] as OutgoingDelivery<number>[],
    };
    const sender = link.accept<number>(
      {},
      {
        flow: () => {
          seen.flows++;
        },
        takesTransactions: true,
        disposition: (delivery, state) => void seen.dispositions.push([delivery, state]),
        abandoned: (deliveries) => seen.abandoned.push(...deliveries),
      },
    )!;
    await this.names();
    return { link, sender, seen };
  }
}
