import { eachReportIsTested, type Report } from '../../support/harness/reports.js';

const native = (file: string, title: string) => [`test/interop/native/${file}.test.ts`, title] as const;

const REPORTS: readonly Report[] = [
  [
    'channel management answers at once, whatever it is asked',
    'kubemq-Python 77',
    native('known-problems', 'an unknown management request is answered at once (kubemq-Python 77)'),
    native('requests', 'answers every invalid request at once'),
  ],
  [
    'each request of a stream of one message has one answer',
    'kubemq-CSharp 10, 21',
    native('stream-queue-message', 'is acked; the stream ends'),
    native('stream-queue-message', 'when the sequence is wrong, or a second message is asked for'),
    native('stream-queue-message', 'requeues the message and tells the client'),
  ],
  [
    'a shutdown ends streams with a status',
    'kubemq-js 1, 7',
    native('robustness', 'ends subscriptions and idle streams with UNAVAILABLE, never silently'),
    native('robustness', 'tells downstream clients, lets them settle, and ends'),
  ],
  [
    "a sender's ClientID may travel as a tag",
    'kubemq-go 9',
    native('known-problems', "a sender's client id in a tag passes through events as it is (kubemq-go 9)"),
  ],
  [
    'acknowledged messages stay away after a restart, and old ones come first',
    'nats-streaming 72, 374',
    native('known-problems', 'after a restart, acked messages stay away and unacked old ones come first'),
  ],
  [
    'a torn end is cut off, and the rest is there',
    'nats-streaming 557, 752, 895; pixie 536',
    ['test/fault/damage.test.ts', 'starts with a torn end: the entry that was cut off is gone'],
    ['src/journal/disk/recovery/repair.test.ts', 'reports a store that was cut off, and its torn tail'],
  ],
  [
    'a client that leaves during a wait leaves nothing behind',
    'nats.go 2103; nats-server 5839',
    native('queues', 'loses nothing when the client goes away while it waits'),
    native('downstream', 'a waiting Get whose stream is cancelled leaves no trace'),
  ],
  [
    'a message over its count moves, or is gone, in one step',
    'nats-server 4956, 4998, 5564, 7817',
    native('downstream', 'after three nacks the dead-letter queue has the message'),
    native('downstream', 'drops a message over its count that has no dead-letter queue'),
    ['test/contract/broker.contract.ts', 'dead-letters after the last delivery, with its origin named'],
  ],
  [
    'a late settlement is refused and counts nothing',
    'pulsar 6451',
    native(
      'known-problems',
      'a second nack of the same delivery is refused and counts nothing (pulsar 6451)',
    ),
  ],
  [
    'a nack can delay redelivery, so that attempts are not used up at once',
    'newchat 346; redpanda connect 2556',
    native('known-problems', 'a nack can delay redelivery, so that attempts are not used up at once'),
    native('known-problems', "a queue's own back-off delays messages that native clients nack"),
  ],
  [
    'a client whose lease expired cannot settle the message',
    'bull 308; bullmq 439',
    native('known-problems', 'only the current holder can settle a message whose lease expired'),
  ],
  [
    'a peek touches nothing',
    'azure-service-bus-dotnet 589; azure-sdk-for-js 2154; azure-sdk-for-python 31712',
    native('queues', 'peeks without counting a delivery or leasing the message'),
  ],
  [
    'a durable subscription is taken over when its stream has gone',
    'stan.go 208, 241; argo-events 1002',
    native('events-store', 'are held by one stream, and a second is refused until the first has ended'),
  ],
  [
    'queue names are reported exactly',
    "the community server's character-set trim",
    native('known-problems', 'queue names are reported exactly (character-set trim)'),
  ],
  [
    'a receive answers with what is there',
    "the community server's whole wait",
    native('queues', 'waits for a first message and does not wait for more'),
    native('downstream', 'opens a transaction with what is there, without waiting for more'),
  ],
  [
    'a slow reader misses no stored event',
    "the community server's dropped events",
    native(
      'events-store',
      'misses nothing, holds no memory on the server, and its position never skips an event',
    ),
  ],
  [
    'a requeued message keeps its origin and waits for no delay again; a batch says that it has errors',
    "the community server's requeue and HaveErrors",
    native('known-problems', 'a requeued message keeps its origin and is not delayed again'),
    native('queues', 'of one message do not affect the rest of a batch'),
  ],
  [
    'leases that run out are noticed by themselves',
    'kumo 649',
    [
      'src/core/queue/settle/stalled-leases.test.ts',
      'keeps its lease over a crash, and is redelivered when that expires',
    ],
    native('stream-queue-message', 'requeues the message and tells the client'),
  ],
  [
    'secrets are not shown, and the API port asks who changes something',
    "the community server's /config and dashboard",
    ['src/ops/config/show.test.ts', 'is a YAML file that says the same, with origins, without secrets'],
    [
      'test/interop/security/access-api.test.ts',
      'asks for a token on every route that changes or shows something, and has none that shows the configuration',
    ],
  ],
];

eachReportIsTested(REPORTS);
