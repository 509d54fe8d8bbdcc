import * as v from 'valibot';
import { filledList, oneOf, structure, whole } from '../../../input/schemas/shapes.ts';
import { channelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { LeaseToken, Settlement } from '../../../core/queue-types.ts';
import type { ApiClients } from '../requests/clients.ts';
import { MESSAGES_PER_REQUEST_MAX, readBody } from '../messages/message-json.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';
import { requeue } from '../../../core/lease-ends.ts';

/** Longest lease, which is SQS's longest visibility timeout. */
const LEASE_MS_MAX = 12 * 60 * 60 * 1000;
/** A receipt holds the name of a message group, which can have several kilobytes. */
const SETTLE_BYTES_MAX = 8 * 1024 * 1024;
const RECEIPT = /^(\d{1,15})-(\d{1,9})-(.+)$/;

export const leaseMs = v.optional(whole(1, LEASE_MS_MAX));
export const settleBody = structure({
  action: oneOf(['ack', 'release', 'extend']),
  receipts: filledList(
    v.pipe(v.string(), v.regex(RECEIPT, 'must be a receipt that the API returned')),
    MESSAGES_PER_REQUEST_MAX,
  ),
  leaseMs,
});

export function receiptOf({ sequence, attempt, channel }: LeaseToken): string {
  return `${sequence}-${attempt}-${channel}`;
}

export function settleRoute(app: Routes, clients: ApiClients): void {
  const options = { bodyLimit: SETTLE_BYTES_MAX };
  app.post<{ Params: { channel: string } }>(
    '/api/v1/queues/:channel/settle',
    options,
    async (request): Promise<Json<'SettleResult'>> => {
      const body = readBody(settleBody, request.body);
      const broker = clients.brokerOf(request);
      const channel = channelName(request.params.channel);
      const tokens = body.receipts.map(tokenOf);
      const queue = broker.baseOf(channel);
      if (tokens.some((token) => broker.baseOf(token.channel) !== queue))
        throw new BrokerError('invalid-argument', `receipts: one of them is not from the queue '${channel}'`);
      const { refused } = await broker.settle({ tokens, settlement: settlementOf(body) });
      return { refused: refused.flatMap((index) => body.receipts[index] ?? []) };
    },
  );
}

function tokenOf(receipt: string): LeaseToken {
  const [, sequence, attempt, channel = ''] = RECEIPT.exec(receipt) ?? [];
  return { channel: channelName(channel), sequence: Number(sequence), attempt: Number(attempt) };
}

function settlementOf(body: v.InferOutput<typeof settleBody>): Settlement {
  if (body.action === 'ack') return { kind: 'ack' };
  if (body.action === 'release') return requeue('recalled');
  if (body.leaseMs !== undefined) return { kind: 'extend', leaseMs: body.leaseMs };
  throw new BrokerError('invalid-argument', 'leaseMs: is required to extend a lease');
}
