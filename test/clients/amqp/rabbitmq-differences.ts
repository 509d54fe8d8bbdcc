import type { AmqpConfig } from '../../../src/connectors/amqp/config.ts';

/*
 * Where Polymq answers a probe differently from RabbitMQ 4.2, and why. docs/reference/amqp.md has the same list for users.
 * The differences that only generated scripts reach are in test/compare/amqp/differences.
 */

/** Turns RabbitMQ's answers into Polymq's. */
type Difference = (answers: readonly string[]) => readonly string[];

const replacing =
  (pattern: string | RegExp, replacement: string): Difference =>
  (answers) =>
    answers.map((text) => text.replace(pattern, replacement));

const noReplyQueue = (method: string): string =>
  `CH 404 NOT_FOUND - no queue 'amq.rabbitmq.reply-to.NAME' in vhost '/' [${method}]`;

/**
 * RabbitMQ 4 keeps the CC header when the dead-letter routing key replaces the message's keys; 3.10 removes it. A program that republishes
 * such a dead letter would send it to the CC queues again.
 */
export const withoutCc = replacing(/CC:A\(S"[\w.@]*"\), /, '');

/** Differences under all settings. */
export const DIFFERENCES: Readonly<Record<string, Difference>> = {
  'dead letters: rejected, expired, overflowed': withoutCc,
  'dead letters: a new key takes CC away': withoutCc,

  // RabbitMQ 4 no longer takes the double 5 or the timestamp 5 for the integer 5. Existing bindings would silently stop matching.
  'headers exchange: values of each type, bound and sent': replacing(
    /^((?:byte|int|long|double|time) 5): .*/,
    '$1: byte 5, int 5, long 5, double 5, time 5',
  ),

  // This exchange type picks a queue on the publisher's node. Polymq serves all AMQP queues from one node and does not have it.
  'the exchange type x-local-random': () => [
    "CH 406 PRECONDITION_FAILED - unknown exchange type 'x-local-random' [40.10]",
  ],

  // RabbitMQ 4.2 treats a reply name as a pseudo-queue on which these methods do nothing or fail. For Polymq it is no queue.
  'direct reply-to: using a name as a queue': ([, , unbind = '', , deletion = '', , reply = '']) => [
    noReplyQueue('60.70'),
    noReplyQueue('50.20'),
    unbind,
    noReplyQueue('50.30'),
    deletion,
    noReplyQueue('60.20'),
    reply,
  ],

  // RabbitMQ fails with an internal error.
  'direct reply-to: asking for a malformed name': () => [noReplyQueue('50.10')],
  'default queue type: there is none of that name': replacing('HTTP 500', 'HTTP 400'),

  // RabbitMQ's error texts have an Erlang term, and the node's name in place of the user's.
  'quorum queues: a get beside a single active consumer': replacing('<<"quorum">>', 'quorum'),
  'limits of a user: channels': replacing(/user '\w+@localhost'/, "user 'p.luch'"),

  // RabbitMQ sets `multiple` and `requeue` in every nack, although it is for a single message.
  'reject-publish': replacing(/^(basic\.nack \d+) true true$/, '$1 false false'),
};

/** The settings under which `DEFAULT_DIFFERENCES` do not apply. */
export const RABBITMQ_4_SETTINGS: Partial<AmqpConfig> = {
  rabbitmqVersion: '4.2',
  quorumDeliveryLimit: 20,
  maxMessageSize: 16 * 1024 * 1024,
  rabbitmq4Strict: true,
};

/** Differences under the default settings, which keep programs working that were written for RabbitMQ 3 or an earlier Polymq. */
export const DEFAULT_DIFFERENCES: Readonly<Record<string, Difference>> = {
  // A default limit would drop messages that are retried often.
  'quorum queues: the default delivery limit': ([last = '']) => [
    last,
    'get-ok #22 redelivered /p.4dl +0 "poison" {headers=[x-delivery-count:l21]}',
    'basic.get-empty',
  ],

  // Publishers of messages between 16 MiB and 100 MiB would fail.
  'a message above 16 MiB': () => ['basic.ack 1 false'],

  // Older versions of amqplib ask for 4096 and could not connect.
  'the smallest frame_max': replacing('refused', 'accepted'),

  // A program may read the header without checking that it is there.
  'quorum queues: deliveries are counted, up to the limit': replacing(
    /^(get-ok #1 .*) \{/,
    '$1 {headers=[x-delivery-count:l0], ',
  ),
  // RabbitMQ 4 also delivers priorities above 4 first, which would change the order of a released queue.
  'quorum queues: message priorities': (answers) =>
    answers.map((text, i) =>
      text
        .replace(/priority=\d/, `priority=${String([0, 4, 5, 9][i])}`)
        .replace('{', '{headers=[x-delivery-count:l0], '),
    ),

  // A responder may rely on the return to learn that its requester has left.
  'direct reply-to: request and reply': (answers) => {
    const returned = (body: string): string =>
      `basic.return 312 NO_ROUTE  amq.rabbitmq.reply-to.NAME "${body}"`;
    const returns: Readonly<Record<string, string>> = {
      'basic.ack 3 false': 'wrong name',
      'basic.ack 5 false': 'nobody',
    };
    return answers.flatMap((text) =>
      returns[text] === undefined ? [text] : [returned(returns[text]), text],
    );
  },
};
