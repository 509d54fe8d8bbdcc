import { encodeMessage } from '../../src/transport/amqp10/message/build.ts';
import { NULL, of } from '../../src/transport/amqp10/types/value.ts';
import { WireClient } from '../../test/support/protocol-helpers/amqp10-wire.ts';
import { completionOf, manageEntity, PEEK_LOCK } from '../client/service-bus.ts';
import { each, type Client, type Kind, type Phase } from './client.ts';

const SUBSCRIPTIONS_MAX = 2_000;
const TOPIC_MESSAGES = 100;
const UNCONFIRMED_MAX = 16;
const BODY = { kind: 'data', data: [Buffer.from('m')] } as const;

const create = (client: Client, path: string, kind: string, settings = ''): Promise<void> =>
  manageEntity(client.ports.serviceBus, 'PUT', path, { kind, settings });

const connected =
  (work: (wire: WireClient, size: number) => Promise<void>): Phase =>
  async (client, size) => {
    const wire = await WireClient.connect(client.ports.serviceBus);
    await work(wire, size).finally(() => wire.destroy());
  };

/** Resolves with the number of deliveries that the next disposition covers. */
async function accepted(wire: WireClient): Promise<number> {
  const { state, first, last } = (await wire.next('disposition')).disposition;
  if (state?.kind !== 'accepted') throw new Error(`The broker answered ${JSON.stringify(state)}`);
  return last - first + 1;
}

async function send(wire: WireClient, address: string, count: number): Promise<void> {
  await wire.attach({ handle: 0, role: 'sender', address });
  for (let i = 0, confirmed = 0; i < count; i++) {
    wire.send(
      0,
      encodeMessage({
        body: BODY,
        properties: { groupId: `s-${i}` },
        applicationProperties: { total: of.int(i) },
      }),
    );
    while (i + 1 - confirmed > (i + 1 === count ? 0 : UNCONFIRMED_MAX)) confirmed += await accepted(wire);
  }
}

/** Locks every session as the next free one, and holds them all. */
const lockAll = (onLocked?: (wire: WireClient, handle: number) => Promise<void>): Phase =>
  connected(async (wire, size) => {
    for (let handle = 0; handle < size; handle++) {
      const answer = await wire.attach({
        handle,
        address: 'q',
        filter: { 'com.microsoft:session-filter': NULL },
        ...PEEK_LOCK,
      });
      if (answer.list.value(5) === undefined) throw new Error(`Session ${handle} of ${size} was refused`);
      await onLocked?.(wire, handle);
    }
  });

export const SERVICE_BUS_KINDS: Readonly<Record<string, Kind>> = {
  'service-bus-sessions': {
    prepare: (client) =>
      create(
        client,
        'q',
        'Queue',
        '<LockDuration>PT5M</LockDuration><RequiresSession>true</RequiresSession>',
      ),
    create: connected((wire, size) => send(wire, 'q', size)),
    use: lockAll(),
    delete: lockAll(async (wire, handle) => {
      wire.credit(handle, 1);
      wire.raw(completionOf((await wire.receive()).id));
      await accepted(wire);
    }),
  },
  'service-bus-subscriptions': {
    sizeMax: SUBSCRIPTIONS_MAX,
    prepare: (client) => create(client, 't', 'Topic'),
    create: each((client, name) => {
      const filter = `<Filter i:type="SqlFilter"><SqlExpression>total != -1 AND sys.SessionId != '${name}'</SqlExpression></Filter>`;
      return create(
        client,
        `t/Subscriptions/${name}`,
        'Subscription',
        `<DefaultRuleDescription>${filter}<Name>total</Name></DefaultRuleDescription>`,
      );
    }),
    use: connected((wire) => send(wire, 't', TOPIC_MESSAGES)),
    delete: each((client, name) =>
      manageEntity(client.ports.serviceBus, 'DELETE', `t/Subscriptions/${name}`),
    ),
  },
};
