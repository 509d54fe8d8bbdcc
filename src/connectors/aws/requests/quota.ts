import { QuotaExceeded, type Quotas } from '../../kit/quotas/quota.js';
import { COMMON_ERRORS } from '../errors.js';
import type { Call } from '../operation.js';
import { AwsError } from '../wire/error.js';
import { isSend } from './refused-sends.js';
import type { Exchange } from './request-call.js';

/** Waits for the caller's quota, or rejects with the error on which the SDKs back off. The node that received a request counts it. */
export async function awaitQuota(
  quotas: Quotas,
  exchange: Exchange,
  operation: string,
  { senderId, input }: Call,
): Promise<void> {
  const quota = quotas.of(senderId);
  if (quota === undefined || 'forwarded' in exchange) return;
  try {
    quota.connect(exchange.socket);
    if (!isSend(operation) && operation !== 'PutEvents') return;
    const entries = input['Entries'] ?? input['PublishBatchRequestEntries'];
    const messages = Array.isArray(entries) ? Math.max(1, entries.length) : 1;
    await quota.admit({ messages, bytes: exchange.body.length + exchange.url.length });
  } catch (caught) {
    throw caught instanceof QuotaExceeded ? new AwsError(COMMON_ERRORS.throttling, caught.message) : caught;
  }
}
