import type { ChannelName } from '../../../core/channel-name.ts';
import { json } from '../../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../../core/ports/services.ts';

/** How long one question waits. `SessionFinder` repeats it. */
const SHARED_LOGS_WAIT_MS = 500;

/** The client's address and the id in its requests. */
export interface ClientName {
  readonly host: string;
  readonly clientId: string;
}

/** The logs that a client's share sessions fetch through a node. */
export const SHARED_LOGS = declareService<Call<ClientName, readonly ChannelName[] | undefined>>({
  name: 'kafka.shared-logs',
  since: '0.8.0',
  target: 'node',
  request: json(),
  answer: json(),
  timeoutMs: () => SHARED_LOGS_WAIT_MS,
  isOptional: true,
});
