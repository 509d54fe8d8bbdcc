import { after, namesOf, type Dice } from './dice.ts';

const VHOST = 'shop';

function queueArguments(d: Dice, exchanges: readonly string[]): object {
  const type = d.pick(undefined, undefined, 'classic', 'quorum', 'stream');
  const common = { 'x-queue-type': type, 'x-max-length-bytes': d.maybe(1e6, 2e6) };
  if (type === 'stream')
    return {
      ...common,
      'x-max-age': d.maybe('1D', '2D'),
      'x-stream-initial-offset': d.maybe(5),
      'x-stream-max-segment-size-bytes': d.maybe(1e6),
    };
  const [deadLetters, header] = [d.maybe(...exchanges), d.chance(0.2)];
  return {
    ...common,
    'x-consumer-timeout': d.maybe(600_000),
    'x-dead-letter-exchange': deadLetters,
    'x-dead-letter-routing-key': deadLetters && d.text(),
    'x-expires': d.maybe(3_600_000),
    'x-max-length': d.maybe(100, 200),
    'x-message-ttl': d.maybe(3_600_000),
    'x-overflow': d.maybe('drop-head', 'reject-publish'),
    ...(header
      ? { 'x-group-header': 'tenant', 'x-group-mode': d.pick('ordered', 'fair') }
      : { 'x-single-active-consumer': d.flag() }),
    ...(type === 'quorum'
      ? { 'x-delivery-limit': d.maybe(3, 5) }
      : {
          'x-max-priority': header ? undefined : d.maybe(5),
          'x-queue-mode': d.maybe('default', 'lazy'),
          'x-queue-version': d.maybe(2),
        }),
  };
}

function topologyOf(d: Dice, vhost: string | undefined) {
  const names = namesOf(d.some('exchanges', ['a', 'b', 'c'], () => ({})));
  const exchanges = names.map((name) => {
    const one = d.at(`exchange ${name}`);
    const type = one.maybe('direct', 'fanout', 'topic', 'headers', 'x-delayed-message');
    return {
      name,
      vhost,
      type,
      durable: one.maybe(true, true, false),
      autoDelete: one.maybe(false, false, true),
      internal: one.flag(),
      arguments: {
        'alternate-exchange': one.maybe(...after(name, names)),
        'x-delayed-type': type === 'x-delayed-message' ? one.pick('direct', 'topic') : undefined,
      },
    };
  });
  const queues = d.some('queue', ['a', 'b', 'c'], (one) =>
    one.chance()
      ? { vhost, arguments: queueArguments(one.at('arguments'), names) }
      : { vhost, durable: one.maybe(true, true, false), autoDelete: one.maybe(false, false, true) },
  );
  const bindings = exchanges.flatMap(({ name: source, type }) => {
    const ends = [
      ...namesOf(queues).map((name) => `queue ${name}`),
      ...after(source, names).map((name) => `exchange ${name}`),
    ];
    return d.each(`binding ${source}`, ends, (one, end) => {
      const [kind, destination] = end.split(' ');
      return {
        source,
        destination,
        vhost,
        destinationType: kind === 'queue' ? one.maybe(kind) : kind,
        routingKey: one.maybe('#', 'order.*'),
        arguments: type === 'headers' ? { 'x-match': one.pick('all', 'any'), kind: 'a' } : undefined,
      };
    });
  });
  return { exchanges, queues, bindings };
}

/** RabbitMQ's definitions, in a virtual host of their own. */
function definitionsOf(d: Dice): object {
  const vhost = VHOST;
  const users = d.some('user', ['ann', 'bob'], (one) => ({
    password: one.pick('one', 'two'),
    tags: one.pick('', 'management', 'monitoring'),
    limits: one.maybe({ 'max-channels': 5 }, { 'max-connections': 7 }),
  }));
  const always = {
    users,
    global_parameters: d.some('global', ['owner'], (one) => ({ value: one.pick<unknown>('a', { n: 1 }) })),
  };
  if (!d.chance(0.8)) return always;
  const queues = d.some('queue', ['a', 'b'], (one) => ({
    vhost,
    arguments: { 'x-max-length': one.maybe(9) },
  }));
  const exchanges = d.some('exchange', ['events'], (one) => ({ vhost, type: one.pick('fanout', 'topic') }));
  const policyOf = (one: Dice) => ({
    pattern: one.pick('.*', '^a'),
    priority: one.maybe(1, 2),
    'apply-to': one.maybe('queues'),
    definition: one.pick<object>({ 'max-length': 50 }, { 'message-ttl': 3_600_000 }),
  });
  const uri = `amqp:///${vhost}`;
  const parameters = (component: string, name: string, make: (one: Dice) => object) =>
    d.some(component, [name], (one) => ({ vhost, component, value: make(one) }));
  return {
    ...always,
    vhosts: [
      {
        name: vhost,
        description: d.text(),
        tags: d.maybe(['x'], ['y']),
        default_queue_type: d.maybe('classic', 'quorum'),
      },
    ],
    permissions: d.each('permission', namesOf(users), (one, user) => ({
      user,
      vhost: one.pick('/', vhost),
      configure: '.*',
      write: one.pick('.*', '^a'),
      read: '',
    })),
    topic_permissions: d.each('topic permission', namesOf(users), (one, user) => ({
      user,
      vhost,
      exchange: 'amq.topic',
      write: one.pick('.*', '^a'),
      read: '',
    })),
    policies: d.some('policy', ['p1', 'p2'], (one) => ({ vhost, ...policyOf(one) })),
    parameters: [
      ...parameters('operator_policy', 'cap', policyOf),
      ...parameters('vhost-limits', 'limits', (one) =>
        one.pick<object>({ 'max-queues': 20 }, { 'max-connections': 9 }),
      ),
      ...parameters('shovel', 'move', (one) => ({
        'src-uri': uri,
        'src-queue': 'a',
        'dest-uri': uri,
        'dest-queue': 'b',
        'src-prefetch-count': one.maybe(5, 10),
      })).filter(() => queues.length === 2),
    ],
    exchanges,
    queues,
    bindings: d.each('binding', exchanges.length > 0 ? namesOf(queues) : [], (one, destination) => ({
      vhost,
      source: 'events',
      destination,
      destination_type: 'queue',
      routing_key: one.pick('#', 'a'),
    })),
  };
}

export function amqpLists(d: Dice) {
  const own = topologyOf(d.at('/'), undefined);
  const other = d.chance() ? topologyOf(d.at('other'), 'other') : { exchanges: [], queues: [], bindings: [] };
  return {
    inlineDefinitions: [definitionsOf(d.at('definitions'))],
    exchanges: [...own.exchanges, ...other.exchanges],
    queues: [...own.queues, ...other.queues],
    bindings: [...own.bindings, ...other.bindings],
  };
}
