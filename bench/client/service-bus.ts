import { ACCEPTED, stateValue } from '../../src/transport/amqp10/delivery-state.ts';
import { NULL, of } from '../../src/transport/amqp10/types/value.ts';
import { frameBytes } from '../../test/support/protocol-helpers/amqp10-wire.ts';

const NAMESPACE = 'http://schemas.microsoft.com/netservices/2010/10/servicebus/connect';
/** The settle modes of the SDKs' peek-lock receivers: the server confirms each settlement. */
export const PEEK_LOCK = { role: 'receiver', senderSettleMode: 0, receiverSettleMode: 1 } as const;

const PLACEHOLDER = 0x7f7e_7d7c;
const COMPLETION = frameBytes('disposition', [
  of.boolean(true),
  of.uint(PLACEHOLDER),
  NULL,
  of.boolean(false),
  stateValue(ACCEPTED),
]);
const ID_OFFSET = COMPLETION.indexOf(Buffer.from(PLACEHOLDER.toString(16), 'hex'));

/** The frame that completes one delivery and asks for a confirmation. */
export function completionOf(deliveryId: number): Buffer {
  const frame = Buffer.from(COMPLETION);
  frame.writeUInt32BE(deliveryId, ID_OFFSET);
  return frame;
}

/** Creates or deletes an entity through the management API. `settings` is XML. */
export async function manageEntity(
  port: number,
  method: 'PUT' | 'DELETE',
  path: string,
  { kind = 'Queue', settings = '' } = {},
): Promise<void> {
  const description = `<${kind}Description xmlns="${NAMESPACE}" xmlns:i="http://www.w3.org/2001/XMLSchema-instance">${settings}</${kind}Description>`;
  const body = `<entry xmlns="http://www.w3.org/2005/Atom"><content type="application/xml">${description}</content></entry>`;
  const response = await fetch(`http://127.0.0.1:${port}/${path}?api-version=2021-05`, {
    method,
    ...(method === 'PUT' && { body }),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path} failed with HTTP ${response.status}: ${text}`);
}
