/** What AMQP's clients have done on a channel, with a queue or in a virtual host. The management API shows it as `message_stats`. */
export class MessageCounts {
  published = 0;
  confirmed = 0;
  returned = 0;
  /** Unroutable, and not mandatory. */
  dropped = 0;
  /** To consumers that acknowledge. */
  delivered = 0;
  deliveredNoAck = 0;
  got = 0;
  gotNoAck = 0;
  gotEmpty = 0;
  redelivered = 0;
  acknowledged = 0;

  countDelivery(noAck: boolean, isRedelivery: boolean): void {
    if (noAck) this.deliveredNoAck++;
    else this.delivered++;
    if (isRedelivery) this.redelivered++;
  }

  /** `isRedelivery` is undefined if the queue was empty. */
  countGet(noAck: boolean, isRedelivery: boolean | undefined): void {
    if (isRedelivery === undefined) this.gotEmpty++;
    else if (noAck) this.gotNoAck++;
    else this.got++;
    if (isRedelivery === true) this.redelivered++;
  }
}

/** The messages that were published to an exchange, and their copies for queues. */
export interface ExchangeCounts {
  in: number;
  out: number;
}

/** Most queues of a large broker are idle, so a queue gets its counts when it is first read. */
export function countsOf(queue: { counts?: MessageCounts }): MessageCounts {
  return (queue.counts ??= new MessageCounts());
}

/** What this node's clients of one protocol have done since the start. Unlike a virtual host's counts, it has nothing of other nodes. */
export class Traffic {
  connections = 0;
  channels = 0;
  /** The copies of the published messages, one for each queue. */
  routed = 0;
  readonly publishing = new MessageCounts();
  /** By the type of the queue. */
  readonly receiving = {
    classic: new MessageCounts(),
    quorum: new MessageCounts(),
    stream: new MessageCounts(),
  };
}
