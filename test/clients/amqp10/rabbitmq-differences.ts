/** The intended differences from RabbitMQ 4.2, by probe: its line, and ours. docs/reference/amqp10.md lists them too. */
export const DIFFERENCES: Readonly<Record<string, readonly (readonly [theirs: string, ours: string])[]>> = {
  // A dead letter's count has its rejections, but not its other failed deliveries.
  'outcomes on a quorum queue': [
    [
      'undeliverable header: {"deliveryCount":2,"durable":true,"firstAcquirer":false}',
      'undeliverable header: {"deliveryCount":1,"durable":true,"firstAcquirer":false}',
    ],
  ],
  // A malformed message is rejected with the reason, and the link goes on.
  'a full queue, and messages that are refused': [
    ['no body: link amqp:decode-error', 'no body: rejected amqp:decode-error'],
    ['bad x-cc: released', 'bad x-cc: rejected amqp:invalid-field'],
  ],
};
