import { RELEASED } from '../../../../src/transport/amqp10/delivery-state.ts';
import { as, of, type Value } from '../../../../src/transport/amqp10/types/value.ts';
import { data, plainLogin } from '../../../support/protocol-helpers/amqp10-links.ts';
import { show, type Probe, type Probes } from './probe.ts';

const durable = (text: string) => ({ header: { durable: true }, body: data(text) });

async function outcomes(p: Probe, type: string): Promise<void> {
  const dead = await p.queue(`${type}-dead`);
  const queue = await p.queue(`${type}-outcomes`, {
    'x-queue-type': of.string(type),
    'x-dead-letter-exchange': of.string(''),
    'x-dead-letter-routing-key': of.string(`${type}-dead`),
  });
  const [sender, receiver] = [await p.client.sender(queue), await p.client.receiver(queue)];
  await sender.send(durable('one'));
  const states = [
    { kind: 'modified', deliveryFailed: true },
    { kind: 'modified', deliveryFailed: true },
    { kind: 'modified', undeliverableHere: true },
  ] as const;
  for (const state of states) {
    const [message] = await receiver.take(1);
    p.message('delivery', message);
    message?.settle(state);
  }
  const deadLetters = await p.client.receiver(dead);
  p.message('undeliverable', (await deadLetters.take(1))[0]);
  await sender.send({
    header: { durable: true, ttlMs: 600_000 },
    properties: { subject: 'kept' },
    body: data('two'),
  });
  (await receiver.take(1))[0]?.settle(RELEASED);
  const [again] = await receiver.take(1);
  p.note('after a release', again?.header);
  again?.settle({ kind: 'rejected' });
  p.message('rejected', (await deadLetters.take(1))[0]);
}

async function stream(
  p: Probe,
  name: string,
): Promise<(label: string, filter: Record<string, Value>) => Promise<void>> {
  const address = await p.queue(name, { 'x-queue-type': of.string('stream') });
  const sender = await p.client.sender(address);
  for (const [size, colour] of ['red', 'green', 'red', 'blue'].entries())
    await sender.send({
      header: { durable: true, priority: size },
      messageAnnotations: { 'x-stream-filter-value': of.string(colour) },
      properties: { subject: `${colour}-${size}`, creationTime: 1_000 + size },
      applicationProperties: { colour: of.string(colour), size: of.int(size) },
      body: data(String(size)),
    });
  // A last message that every filter here lets through shows that nothing else is coming.
  await sender.send({
    header: { durable: true, priority: 9 },
    messageAnnotations: { 'x-stream-filter-value': of.string('red') },
    properties: { subject: 'red-2', creationTime: 1_002 },
    applicationProperties: { colour: of.string('red'), size: of.int(2) },
    body: data('end'),
  });
  return async (label, filter) => {
    const receiver = await p.client.receiver(address, { filter: new Map(Object.entries(filter)) });
    const seen: string[] = [];
    receiver.grant(10);
    while (seen.at(-1)?.startsWith('end') !== true) {
      const { text, annotations } = await receiver.next();
      seen.push(`${text}@${as.integer(annotations.get('x-stream-offset'))}`);
    }
    p.note(
      label,
      `${[...(receiver.answer?.source?.filter?.keys() ?? [])].toSorted().join()} gives ${seen.join()}`,
    );
    await receiver.close();
  };
}

const offset = (value: Value) => ({ offset: of.described('rabbitmq:stream-offset-spec', value) });

export const LINK_PROBES: Probes = {
  async logins(p) {
    await p.attempt('wrong password', p.connect(plainLogin('guest', 'wrong')));
    await p.attempt('anonymous', p.connect({ sasl: { mechanism: 'ANONYMOUS' } }));
    await p.attempt('the default virtual host by name', p.connect({ hostname: 'vhost:/' }));
    p.note('product', as.text(p.client.wire.opened?.fields(9).get('product')));
    p.note('capabilities', p.client.wire.opened?.symbols(7));
  },

  async 'version 2 addresses'(p) {
    const queue = await p.queue('a%2Fb');
    await p.client.manage('POST', '/bindings', {
      source: of.string('amq.direct'),
      destination_queue: of.string('a/b'),
      binding_key: of.string('k 1'),
      arguments: of.map([]),
    });
    for (const address of [
      queue,
      '/exchanges/amq.direct/k%201',
      '/exchanges/amq.direct/other',
      '/exchanges/amq.direct',
    ])
      await p.attempt(
        address,
        (await p.client.sender(address)).send({ properties: { subject: 'k 1' }, body: data(address) }),
      );
    for (const message of await (await p.client.receiver(queue)).drain()) p.message('received', message);
    const bad = [
      '/queues/missing',
      '/queues/',
      '/exchanges/missing/k',
      '/exchanges/',
      '/exchanges/amq.default/q',
      '/exchanges/a/b/c',
      '/queues/%zz',
      '/other/x',
      '/exchanges/amq.rabbitmq.trace',
    ];
    for (const address of bad) await p.attempt(`sender ${address}`, (await p.connect()).sender(address));
    for (const address of ['/queues/missing', '/exchanges/amq.direct/k', '/queue', undefined])
      await p.attempt(`receiver ${address}`, (await p.connect()).receiver(address));
  },

  async 'version 1 addresses'(p) {
    for (const [source, target, subject] of [
      ['v1-bare', 'v1-bare'],
      ['/queue/v1-queue', '/amq/queue/v1-queue'],
      ['/queue/v1-subject', '/queue', 'v1-subject'],
      ['/topic/v1.*', '/topic/v1.a'],
      ['/exchange/amq.direct/v1', '/exchange/amq.direct', 'v1'],
      ['/exchange/amq.fanout', '/exchange/amq.fanout/any'],
    ]) {
      const receiver = await p.client.receiver(source, { durable: source === 'v1-bare' ? 2 : 0 });
      await p.attempt(
        `${target} to ${source}`,
        (await p.client.sender(target)).send({ properties: { subject }, body: data('m') }),
      );
      p.note('routing key', as.text((await receiver.take(1))[0]?.annotations.get('x-routing-key')));
    }
    for (const name of ['v1-bare', 'v1-queue']) {
      const { body } = await p.client.manage('GET', `/queues/${name}`);
      p.note(`${name} is durable`, as.boolean(as.fields(body)?.get('durable')));
    }
    for (const address of ['/amq/queue/missing', '/exchange/missing', '/topic/', '/topic/a/b'])
      await p.attempt(address, (await p.connect()).sender(address));
  },

  async 'a link without a target'(p) {
    const queue = await p.queue('relayed');
    const relay = await p.client.sender(undefined);
    for (const to of [
      queue,
      '/queues/missing',
      '/exchanges/missing',
      '/exchanges/amq.direct/none',
      '/queue/relayed',
      undefined,
      queue,
    ])
      await p.attempt(String(to), relay.send({ properties: { to }, body: data('m') }));
    p.texts('received', await (await p.client.receiver(queue)).drain());
    await relay.write({ properties: { to: '/exchanges/missing' }, body: data('m') }, true);
    await p.attempt('settled', relay.end());
  },

  'outcomes on a classic queue': (p) => outcomes(p, 'classic'),
  'outcomes on a quorum queue': (p) => outcomes(p, 'quorum'),

  async 'a full queue, and messages that are refused'(p) {
    const queue = await p.queue('full', {
      'x-max-length': of.long(1),
      'x-overflow': of.string('reject-publish'),
    });
    const sender = await p.client.sender(queue);
    await p.attempt('first', sender.send('1'));
    await p.attempt('second', sender.send('2'));
    const messages = {
      'no body': { properties: { subject: 's' } },
      'another user': { properties: { userId: Buffer.from('mallory') }, body: data('m') },
      'bad x-cc': { messageAnnotations: { 'x-cc': of.string('q') }, body: data('m') },
    };
    for (const [label, message] of Object.entries(messages))
      await p.attempt(label, (await (await p.connect()).sender(queue)).send(message));
  },

  async 'credit, draining and settled deliveries'(p) {
    const queue = await p.queue('credit');
    const sender = await p.client.sender(queue);
    const receiver = await p.client.receiver(queue);
    p.texts('empty', await receiver.drain());
    for (const text of '123456') await sender.send(text);
    p.texts('two', await receiver.drain(2));
    await p.manage('GET', queue);
    await receiver.close();
    const settled = await p.client.receiver(queue, { isSettled: true });
    p.texts('after the first receiver has left', await settled.drain());
    await settled.close();
    await p.manage('GET', queue);
  },

  async 'priorities and a single active consumer'(p) {
    const queue = await p.queue('ranked', {
      'x-max-priority': of.long(5),
      'x-single-active-consumer': of.boolean(true),
    });
    const sender = await p.client.sender(queue);
    for (const priority of [1, 5, 3])
      await sender.send({ header: { priority }, body: data(String(priority)) });
    const [first, second] = [await p.client.receiver(queue), await p.client.receiver(queue)];
    second.grant(3);
    p.texts('first', await first.take(1));
    p.texts('second, meanwhile', second.received);
    await first.close();
    p.texts('second', [await second.next(), await second.next(), await second.next()]);
  },

  async 'deleted and exclusive queues'(p) {
    const queue = await p.queue('deleted');
    const [sender, receiver] = [await p.client.sender(queue), await p.client.receiver(queue)];
    await sender.send('m');
    await p.manage('DELETE', queue);
    await p.attempt('receiver', receiver.end());
    await sender.send('m').catch(() => undefined);
    await p.attempt('sender', sender.end());
    // RabbitMQ may have ended the session too, for the message on a link that it had detached.
    p.client = await p.connect();
    await p.manage('PUT', '/queues/mine', { exclusive: of.boolean(true) });
    await p.attempt('from another connection', (await p.connect()).receiver('/queues/mine'));
  },

  async 'dynamic nodes'(p) {
    const options = { dynamic: true, capabilities: ['temporary-queue'] };
    const receiver = await p.client.receiver(undefined, options);
    const { address = '', dynamicNodeProperties = new Map(), expiryPolicy } = receiver.answer?.source ?? {};
    p.note('source', `${expiryPolicy} ${show(of.symbolMap(dynamicNodeProperties))}`);
    await p.attempt('send', (await (await p.connect()).sender(address)).send('m'));
    p.texts('received', await receiver.take(1));
    await receiver.close();
    const sender = await p.client.sender(undefined, options);
    await sender.send('m');
    p.texts('from a dynamic target', await (await p.client.receiver(sender.answer?.target?.address)).drain());
    p.note('after the detach', (await p.client.manage('GET', address)).status);
  },

  async 'direct reply-to'(p) {
    const options = {
      dynamic: true,
      isSettled: true,
      expiryPolicy: 'link-detach',
      capabilities: ['rabbitmq:volatile-queue'],
    };
    const replies = (await p.client.receiver(undefined, options)).grant(5);
    const address = replies.answer?.source?.address ?? '';
    // The answer to a request shows that the credit has arrived.
    await p.client.manage('GET', address);
    const relay = await (await p.connect()).sender(undefined);
    await p.attempt('reply', relay.send({ properties: { to: address, subject: 'kept' }, body: data('1.0') }));
    p.note('subject', (await replies.next()).properties.subject);
    p.note('exists', (await relay.client.manage('GET', address)).status);
    (await p.channel()).publish(
      '',
      decodeURIComponent(address.slice('/queues/'.length)),
      Buffer.from('0-9-1'),
    );
    p.texts('from AMQP 0-9-1', [await replies.next()]);
    await replies.close();
    p.note('exists', (await p.client.manage('GET', address)).status);
  },

  async 'stream offsets'(p) {
    const read = await stream(p, 'offsets');
    await read('first', offset(of.string('first')));
    await read('3', offset(of.ulong(3)));
    await read('a time', offset(of.timestamp(1_000)));
    await read('an interval', offset(of.string('1h')));
    await read('without a descriptor', { 'rabbitmq:stream-offset-spec': of.symbol('first') });
    const next = (await p.client.receiver('/queues/offsets')).grant(1);
    await (await p.client.sender('/queues/offsets')).send(durable('new'));
    p.message('next', await next.next());
  },

  async 'stream filters'(p) {
    const read = await stream(p, 'filters');
    const from = offset(of.string('first'));
    const properties = (fields: Record<string, Value>) => ({
      p: of.described('amqp:properties-filter', of.symbolMap(fields)),
    });
    await read('prefix', { ...from, ...properties({ subject: of.string('&p:red') }) });
    await read('suffix and time', {
      ...from,
      ...properties({ subject: of.string('&s:2'), 'creation-time': of.timestamp(1_002) }),
    });
    await read('unknown field', { ...from, ...properties({ colour: of.string('red') }) });
    await read('application properties', {
      ...from,
      a: of.described(0x174, of.stringMap({ colour: of.string('red'), size: of.long(2) })),
    });
    for (const sql of [
      "colour = 'red'",
      "colour IN ('red', 'blue') AND size + 1 > 1",
      "p.subject LIKE 'r_d%' OR h.priority = 1",
      'NOT (missing = 1) OR size % 2 = 0',
      'missing IS NULL AND properties.creation_time < UTC() AND size <> 1',
      'colour =',
    ])
      await read(sql, { ...from, 'sql-filter': of.described('amqp:sql-filter', of.string(sql)) });
  },
};
