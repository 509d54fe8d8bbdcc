import type { StompSession } from '../session.ts';
import type { Frame } from '../wire/frame.ts';

/** The receipt of DISCONNECT means that all earlier sends are stored and that unacknowledged messages are back in their queues. */
export async function disconnect({ parts }: StompSession, { headers }: Frame): Promise<void> {
  parts.amqp.ledger.endWaits();
  await parts.amqp.publishesDone();
  if (!parts.isRunning()) return;
  await parts.amqp.end();
  parts.output.receipt(headers.get('receipt'));
  parts.close();
}
