import { LINK_RIGHTS, NODE_RIGHTS } from '../../../src/connectors/amqp/amqp10/rights.ts';
import { LINK_RIGHTS as KUBEMQ_RIGHTS } from '../../../src/connectors/native/rights.ts';
import { of, type FieldsInput } from '../../../src/transport/amqp10/types/value.ts';
import { data, LinkClient, plainLogin } from '../../support/protocol-helpers/amqp10-links.ts';
import { audited, format, guarded, open, step, type Protocol, type Step } from '../sample.ts';
import type { Caller } from '../scene.ts';
import { A, B, bound, ends, filled, replyQueue, TEMPORARY } from './amqp.ts';

export function linkClient(caller: Caller, listener: string): Promise<LinkClient> {
  return caller.reuse('amqp10', async () => {
    const client = await LinkClient.connect(caller.port(listener), plainLogin(caller.user, caller.password));
    caller.track(() => client.wire.destroy(), client.wire.stream);
    return client;
  });
}

/** With `isAnonymous`, the message has the address and the link has none. */
function send(address: string, isAnonymous = false): Step {
  return step('sender', address, async (caller, to) => {
    const link = await (await linkClient(caller, 'amqp')).sender(isAnonymous ? undefined : to);
    const outcome = format(await link.send({ properties: { to }, body: data('x') }));
    if (!outcome.includes('accepted')) throw new Error(outcome);
  });
}

const attach = (role: 'sender' | 'receiver', address: string): Step =>
  step(
    role,
    address,
    async (caller, input) => (await (await linkClient(caller, 'amqp'))[role](input)).answer,
  );

function manage(line: string, fields?: FieldsInput): Step {
  return step(line, { line, fields }, async (caller, input) => {
    const [method = '', path = ''] = input.line.split(' ');
    const answer = await (
      await linkClient(caller, 'amqp')
    ).manage(method, path, path === '/auth/tokens' ? Buffer.from(caller.token) : input.fields);
    if (Number(answer.status) >= 300) throw new Error(format(answer));
    return answer;
  });
}

const leadingToB = (argument: string) => ({
  durable: of.boolean(true),
  arguments: of.stringMap({ [argument]: of.string('$b') }),
});

export const RABBITMQ_LINKS: Protocol = {
  name: "RabbitMQ's AMQP 1.0",
  operations: { ...LINK_RIGHTS, ...NODE_RIGHTS },
  refusal: /amqp:unauthorized-access/,
  samples: [
    ...[false, true].flatMap((isAnonymous) => [
      guarded(`write ${A}`, send('/queues/$a', isAnonymous), ...bound),
      guarded(`write ${B}`, send('/exchanges/$b/k', isAnonymous), ...bound),
    ]),
    guarded(`read ${A}`, attach('receiver', '/queues/$a'), ...filled),
    guarded(`read ${TEMPORARY}`, attach('receiver', '/queues/$temporary'), ...replyQueue(false)),
    guarded(`any ${A}`, manage('GET /queues/$a'), ...filled),
    guarded(`manage+read ${A}, write ${B}`, manage('PUT /queues/$a', leadingToB('x-dead-letter-exchange'))),
    guarded(`manage ${A}`, manage('DELETE /queues/$a'), ...filled),
    audited(guarded(`read ${A}`, manage('DELETE /queues/$a/messages'), ...filled)),
    guarded(`manage+read ${A}, write ${B}`, manage('PUT /exchanges/$a', leadingToB('alternate-exchange'))),
    guarded(`manage ${B}`, manage('DELETE /exchanges/$b'), ...bound),
    guarded(`any ${A}, any ${B}`, manage('GET /bindings?src=$b&dstq=$a&key=k'), ...bound),
    guarded(
      `write ${A}, read ${B}`,
      manage('POST /bindings', {
        source: of.string('$b'),
        destination_queue: of.string('$a'),
        binding_key: of.string('k'),
      }),
      ...ends,
    ),
    guarded(`write ${A}, read ${B}`, manage('DELETE /bindings/src=$b;dstq=$a;key=k;args='), ...bound),
    open(manage('PUT /auth/tokens')),
  ],
};

export const KUBEMQ_LINKS: Protocol = {
  name: "KubeMQ's AMQP 1.0",
  operations: KUBEMQ_RIGHTS,
  refusal: /amqp:unauthorized-access/,
  samples: [
    ...Object.entries({
      queues: 'Queues',
      events: 'Events',
      'events-store': 'EventsStore',
      commands: 'Commands',
      queries: 'Queries',
    }).flatMap(([pattern, kind]) => [
      guarded(`write $a ${kind}`, attach('sender', `${pattern}/$a`)),
      guarded(`read $a ${kind}`, attach('receiver', `${pattern}/$a`)),
    ]),
    guarded('write $a', send('queues/$a', true)),
    guarded(`read ${TEMPORARY}`, attach('receiver', `queues/${TEMPORARY}`), ...replyQueue(true)),
  ],
};
