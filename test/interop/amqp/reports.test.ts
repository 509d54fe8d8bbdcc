import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { PROBES } from './probes/index.js';
import recorded from './rabbitmq-4.2-answers.json' with { type: 'json' };

/**
 * A probe that was also recorded against RabbitMQ (dialect.test.ts), or a test by its file and
 * title.
 */
type Proof = { readonly probe: string } | { readonly file: string; readonly title: string };

interface Report {
  /** The correct behaviour. */
  readonly behaviour: string;
  /** The reports of servers and clients that got it wrong. */
  readonly reports: string;
  /** The tests that would fail if Polymq got it wrong. */
  readonly proofs: readonly Proof[];
}

const probe = (name: string): Proof => ({ probe: name });
const test = (file: string, title: string): Proof => ({ file: `test/interop/amqp/${file}.test.ts`, title });
const systemTest = (file: string, title: string): Proof => ({
  file: `test/system/clients/amqp/${file}.test.ts`,
  title,
});
const unit = (file: string, title: string): Proof => ({
  file: `src/connectors/amqp/${file}.test.ts`,
  title,
});
const bug = (title: string): Proof => test('others-bugs', title);
const life = (title: string): Proof => test('others-bugs-lifecycle', title);

const about = (behaviour: string, reports: string, ...proofs: readonly Proof[]): Report => ({
  behaviour,
  reports,
  proofs,
});

const ROUTING: readonly Report[] = [
  about(
    '# in a topic pattern also matches zero words',
    'cloudamqp/lavinmq#1607',
    probe('exchanges: direct, fanout, topic, bound to each other'),
    unit('topology/topic-trie', 'match like the reference implementation while many are added and removed'),
  ),
  about(
    'an invalid weight binds nothing',
    'cloudamqp/lavinmq#1724',
    probe('consistent-hash: keys that are no weights'),
  ),
  about('BCC is taken out', 'cloudamqp/lavinmq#1557', probe('CC and BCC')),
  about(
    'headers exchanges route, and void means any value',
    'absmach/magistrala#3451, fridujo/rabbitmq-mock#257',
    probe('headers exchange'),
    probe('headers exchange: a value of nothing is any value'),
  ),
  about(
    'dotted names as topic keys are keys',
    'streamnative/aop#775',
    bug('dotted queue names bound as topic keys'),
  ),
  about(
    'a transient queue may be bound to a durable exchange',
    'streamnative/aop#89, streamnative/aop#276',
    bug('a transient queue bound to a durable exchange, twice'),
  ),
  about(
    'exchange.bind is known',
    'profunktor/fs2-rabbit#31',
    probe('exchanges: direct, fanout, topic, bound to each other'),
    probe('cycles of exchanges'),
  ),
  about(
    'a queue bound several times gets one copy',
    'ruby-amqp/bunny#616, Vinelab/bowler#17',
    probe('several bindings that match are one copy'),
    probe('bindings: the same twice, with arguments, and both ends again'),
  ),
];

const EXPIRY_AND_DEATH: readonly Report[] = [
  about(
    'the next message expires when the one before it is gone',
    'cloudamqp/lavinmq#1596',
    bug('a message that expires behind one that does not, once that one is gone'),
  ),
  about(
    'the TTL starts again in the next queue',
    'cloudamqp/lavinmq#583, fridujo/rabbitmq-mock#28',
    probe('dead letters: the time to live starts again in the next queue'),
  ),
  about(
    'a dead-letter routing key removes CC',
    'cloudamqp/lavinmq#1990',
    probe('dead letters: a new key takes CC away'),
    probe('dead letters: CC and BCC route again'),
  ),
  about(
    'a delay adds no x-death entry',
    'cloudamqp/lavinmq#576',
    life('are not added for a delay in a delayed exchange'),
  ),
  about(
    'a queue expires after its last consumer, not with it',
    'cloudamqp/lavinmq#924, cloudamqp/lavinmq#363',
    life('starts its idle time when its last consumer leaves, however long that consumer stayed'),
    probe('queues that expire'),
    unit('topology/idle-queues', 'are deleted after their own idle times'),
  ),
  about(
    'a message that goes round without a rejection is dropped',
    'cloudamqp/lavinmq#1244, cloudamqp/lavinmq#1723',
    probe('dead letters that go round'),
  ),
  about(
    'x-death is there, with what it must have',
    'fridujo/rabbitmq-mock#43',
    probe('dead letters: rejected, expired, overflowed'),
  ),
  about(
    'the history of deaths starts again when a client republishes, as in RabbitMQ 4',
    'rabbitmq/rabbitmq-server#11331, #10709, #11339, #15385',
    life('keep the first death, but start again when a client republishes the message'),
    probe('dead letters: published again and rejected again'),
  ),
  about(
    'an x-death that a client made up ends nothing',
    'rabbitmq/rabbitmq-server#216, #161',
    bug('x-death that a client made up'),
    life('are replaced when a client sends invalid ones'),
  ),
  about(
    'x-death never outgrows a frame',
    'amqp-node/amqplib#135, #462, postwait/node-amqp#351',
    bug("a long x-death history is trimmed to fit the receiver's frame size"),
  ),
];

const QUEUES: readonly Report[] = [
  about(
    'priority queues deliver, after purge and requeue, too',
    'cloudamqp/lavinmq#1439, #1440',
    bug('a priority queue after requeue and purge'),
    probe('priorities of messages'),
  ),
  about(
    'an exclusive consumer ends with its connection, and with the server',
    'cloudamqp/lavinmq#1903',
    life('releases its queue when its socket closes'),
    life('does not hold its queue after a restart'),
    probe('exclusive and single active consumers'),
  ),
  about(
    'redelivered, and the count of deliveries, survive a restart',
    'cloudamqp/lavinmq#1911',
    test('completeness', 'are counted over a restart, and dead-lettered at their limit'),
    test('storage', 'durable queues, exchanges, bindings and persistent messages are there, others are not'),
  ),
  about(
    'one full queue of several refuses the publish; over HTTP, too',
    'cloudamqp/lavinmq#1958',
    probe('one full queue and one with room'),
    systemTest('management', 'says when a full queue refused'),
  ),
  about(
    'stats stay exact',
    'cloudamqp/lavinmq#1921, #1957',
    bug('stats are exact after a rejected requeue, a purge and other operations'),
  ),
  about(
    'redelivered is set for redeliveries only, and a rejected message stops nobody',
    'wso2/product-ei#2548',
    bug('a rejected message, and what is behind it'),
  ),
  about(
    'an auto-delete queue goes with its last consumer',
    'php-amqplib/php-amqplib#1217',
    probe('auto-delete'),
  ),
  about(
    'exclusivity is checked first: 405',
    'streadway/amqp#373, rabbitmq/rabbitmq-server#1888',
    probe('redeclare a queue differently'),
  ),
  about(
    'what differs in a second declaration is said exactly',
    'MassTransit/MassTransit#3464, #3492, #2709, #5097',
    probe('redeclare a queue differently'),
    probe('redeclare with another time to expire, and as another type'),
    probe('redeclare an exchange differently'),
    probe('an unknown exchange type'),
  ),
];

const DELAYS: readonly Report[] = [
  about(
    'a delayed exchange may be declared again',
    'cloudamqp/lavinmq#445',
    test('delayed-exchange', 'delivers when the time has come, also after a restart'),
  ),
  about(
    'a delay of more than 32 bits does not overflow',
    'cloudamqp/lavinmq#2190, #1781',
    test('delayed-exchange', 'delivers when the time has come, also after a restart'),
  ),
  about(
    'mandatory works with delays, they survive a restart, and many do not drift',
    'rabbitmq/rabbitmq-delayed-message-exchange#7, #72, #133',
    test('delayed-exchange', 'returns an unroutable message when it is published, and reports its own type'),
    test('delayed-exchange', 'delivers when the time has come, also after a restart'),
    life('are each delivered at their own time, however many there are'),
  ),
];

const CONSUMERS: readonly Report[] = [
  about('consumers are served round-robin', 'cloudamqp/lavinmq#1992', probe('consumers share fairly')),
  about(
    'a slow consumer keeps none of its connection waiting',
    'cloudamqp/lavinmq#1812',
    bug('a consumer with many unacknowledged messages does not block others on its connection'),
  ),
  about(
    'a shared prefetch that is raised holds at once',
    'celery/celery#2731, rusty-celery/rusty-celery#45',
    bug('raising a global prefetch applies to running consumers'),
  ),
  about(
    'recover is answered without consumers, too',
    'wso2/product-ei#2256',
    bug('recover without any consumer'),
  ),
  about('acknowledging twice is an error', 'fridujo/rabbitmq-mock#156', probe('ack twice and out of order')),
  about(
    'tag 0 with multiple is all, alone it is an error',
    'amqp-rs/lapin#155, rabbitmq/rabbitmq-java-client#343',
    probe('delivery tag 0, and all before'),
    probe('unknown delivery tags'),
  ),
  about(
    'nothing comes behind cancel-ok, and what came before it goes back with its channel',
    'php-amqplib/php-amqplib#295',
    probe('cancelled while deliveries are on their way'),
    probe('acknowledge and cancel at once'),
  ),
  about(
    'acknowledgements may take for ever, unless a time is set, which holds for what is not acknowledged',
    'amqp-rs/lapin#357, php-amqplib/php-amqplib#925, celery/celery#6760, rabbitmq/rabbitmq-server#9046, #12857, eandersson/amqpstorm#126',
    test('acknowledgements', 'wait for ever by default'),
    test('acknowledgements', 'use the timeout of the consumer, the queue or the setting, in this order'),
    unit('channel/ack-timeouts', 'forget what was acknowledged'),
  ),
  about(
    'direct reply-to: one consumer a channel, without acknowledgements, and the requests on the same channel',
    'nestjs/nest#3138, #2337, #11966, #12000, #7972, arobson/rabbot#74',
    probe('direct reply-to: the consumer'),
    probe('direct reply-to: a request without a consumer'),
    probe('direct reply-to: request and reply'),
  ),
];

const PUBLISHERS: readonly Report[] = [
  about(
    'connection.blocked is sent where it is advertised',
    'cloudamqp/lavinmq#2186',
    test('robustness', 'hold publishes, notify the client, and continue when there is room again'),
    test(
      'robustness',
      'block publishers at the memory watermark while consumers continue, and unblock them below it',
    ),
    life('the server announces its product, a dotted version and its capabilities'),
  ),
  about(
    'a return comes before its confirm',
    'streadway/amqp#351, 0x4b53/amqp-rpc#102, wagslane/go-rabbitmq#204',
    probe('returns and confirms'),
  ),
  about(
    'what cannot be routed is confirmed',
    'rabbitmq/rabbitmq-server#8392',
    probe('confirms of what cannot be routed, with and without mandatory'),
  ),
  about(
    'any timestamp passes',
    'cloudamqp/lavinmq#1705',
    bug('empty headers and no headers, and timestamps of any size'),
  ),
  about(
    'empty headers are not absent ones',
    'rabbitmq/rabbitmq-server#10623',
    bug('empty headers and no headers, and timestamps of any size'),
    unit('wire/properties', 'keeps an empty headers table and no headers table apart'),
  ),
];

const CONNECTIONS: readonly Report[] = [
  about('a heartbeat on a channel is refused', 'cloudamqp/lavinmq#1999', probe('a heartbeat on a channel')),
  about(
    'what comes for a channel that is being closed is passed over; one never opened is an error',
    'cloudamqp/lavinmq#2030, #1980',
    probe('what is sent to a channel that is being closed'),
    probe('channels: opened twice, never opened, used again'),
    probe('a channel that was never opened'),
  ),
  about(
    'frames that are too large are refused, headers, too',
    'amqp-node/amqplib#363, php-amqplib/php-amqplib#934, amqp-rs/lapin#428, rabbitmq/rabbitmq-server#921',
    probe('frames that are too large, of each type'),
    probe('an oversize frame'),
  ),
  about(
    'heartbeats and limits are what the client said; any octet is a heartbeat',
    'pika/pika#1014, #1093, #1154, Polyconseil/aioamqp#108',
    life('count any incoming bytes, so a client that only publishes stays connected'),
    life('are disabled when both sides choose 0'),
    unit(
      'connection/heartbeat',
      'is sent within one interval of the last write, because some clients wait no longer',
    ),
    test('robustness', 'refuses limits outside of what it offered'),
  ),
  about(
    'product and version are there, and can be read',
    'majek/puka#16',
    life('the server announces its product, a dotted version and its capabilities'),
  ),
  about(
    'the management API tells zeros, too',
    'rabbitmq/rabbitmq-management#699, maxmindlin/rabbitui#1, rabbitmq/rabbitmq-server#3080',
    systemTest('management', 'tells what autoscalers read of an idle queue'),
  ),
];

const REPORTS = [
  ...ROUTING,
  ...EXPIRY_AND_DEATH,
  ...QUEUES,
  ...DELAYS,
  ...CONSUMERS,
  ...PUBLISHERS,
  ...CONNECTIONS,
];

describe('every reported bug has a test', () => {
  it.each(REPORTS)('$behaviour ($reports)', ({ proofs }) => {
    expect(proofs.length).toBeGreaterThan(0);
    for (const proof of proofs) {
      if ('probe' in proof) {
        expect([proof.probe, proof.probe in PROBES, proof.probe in recorded]).toEqual([
          proof.probe,
          true,
          true,
        ]);
        continue;
      }
      const source = readFileSync(join(process.cwd(), proof.file), 'utf8');
      // The title must appear as `it('…'` or as the name of a case, so that a skipped test does not
      // count.
      const stands = ["it('", 'it("', "name: '", 'name: "'].some((start) =>
        source.includes(`${start}${proof.title}`),
      );
      expect([proof.file, proof.title, stands]).toEqual([proof.file, proof.title, true]);
    }
  });
});
