import type { Client } from '../../core/access/gatekeeper.ts';
import { sentOf, type Sent } from '../kit/quotas/quota.ts';
import { requireNeeds } from '../kit/access/declarations.ts';
import { NATIVE_RIGHTS, type NativeMethod } from './rights.ts';

/** The fields of a request that can hold a client id. */
interface Stampable {
  clientId?: string;
  messages?: { clientId?: string }[];
  modifiedMessage?: { clientId?: string };
}

interface Content {
  readonly body?: Uint8Array;
  readonly metadata?: string;
}

/** The client id that a request states, or '' if it states none. */
export function claimedClientId(request: unknown): string {
  const { clientId, messages } = request as Stampable;
  return clientId ?? messages?.[0]?.clientId ?? '';
}

/**
 * Overwrites every client id in a request with the authenticated one. That is safe, because the
 * request was decoded for this call only.
 */
export function stampClientId(request: unknown, clientId: string): void {
  const stampable = request as Stampable;
  if (stampable.clientId !== undefined) stampable.clientId = clientId;
  for (const message of stampable.messages ?? []) message.clientId = clientId;
  if (stampable.modifiedMessage !== undefined) stampable.modifiedMessage.clientId = clientId;
}

/** Throws AccessDenied unless the client has what the method declares for its request as a whole. */
export function requireAccess(client: Client, method: string, request: unknown): void {
  requireNeeds(client, NATIVE_RIGHTS[method as NativeMethod].needs, request as never);
}

/** Every request that sends has a `body`, `messages` or a `modifiedMessage`. */
export function sentBy(_method: string, request: unknown): Sent | undefined {
  const { body, messages, modifiedMessage } = request as Content & {
    readonly messages?: readonly Content[];
    readonly modifiedMessage?: Content;
  };
  const single = body === undefined ? modifiedMessage : (request as Content);
  const sent = messages ?? (single && [single]);
  return sent && sentOf(sent, (one) => (one.body?.length ?? 0) + (one.metadata?.length ?? 0));
}
