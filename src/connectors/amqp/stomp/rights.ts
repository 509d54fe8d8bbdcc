import { nothing, through, type Declaration } from '../../kit/access/declarations.ts';

/** A STOMP session reaches the broker only through AMQP's methods. */
export const STOMP_RIGHTS = {
  SEND: { needs: through('queue.declare and basic.publish'), audit: 'effects' },
  SUBSCRIBE: { needs: through('queue.declare, queue.bind and basic.consume'), audit: 'effects' },
  UNSUBSCRIBE: { needs: through('basic.cancel and queue.delete'), audit: 'effects' },
  ACK: { needs: through('basic.ack'), audit: 'none' },
  NACK: { needs: through('basic.nack'), audit: 'none' },
  COMMIT: { needs: through("the transaction's frames"), audit: 'effects' },
  BEGIN: { needs: nothing("It concerns only the client's own session"), audit: 'none' },
  ABORT: { needs: nothing("It concerns only the client's own session"), audit: 'none' },
  DISCONNECT: { needs: nothing("It concerns only the client's own session"), audit: 'none' },
} satisfies Readonly<Record<string, Declaration<never, never>>>;
