import type { Clients } from '../access/clients.ts';
import { ANONYMOUS, clientIdOf, type Identity, type Shown } from '../access/identity.ts';
import type { MessageEvents } from '../../../core/ports/observer.ts';
import type { RefusedSend } from './refused-sends.ts';
import { UNKNOWN_HOST } from '../../../core/access/resource.ts';

/** Reports a send that a transport has refused before any handler knew its client. Nothing is reported without valid credentials. */
export function reportUnread(
  context: { readonly events: MessageEvents; readonly identity: Identity; readonly clients: Clients },
  shown: Shown,
  error: unknown,
  describe: () => RefusedSend | undefined,
): void {
  if (!context.events.isObserved) return;
  // The request's bytes may be reused before its token has been verified.
  const send = describe();
  if (send === undefined) return;
  const report = async (): Promise<void> => {
    const clientId = await clientIdOf(context.identity, shown);
    const own = clientId === undefined ? send : { ...send, sender: undefined };
    context.clients
      .clientOf(clientId ?? ANONYMOUS, shown.origin ?? UNKNOWN_HOST)
      .reportRefused(error, () => own);
  };
  report().catch(() => undefined);
}
