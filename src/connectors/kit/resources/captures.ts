import type { Authority } from '../../../core/access/authority.ts';
import type { ChannelName } from '../../../core/channel-name.ts';

/** A message that was kept for inspection instead of being sent to a phone, a mailbox or a device. */
export interface Capture {
  /** The delivery protocol, such as `sms` or `email`. */
  readonly protocol: string;
  /** The phone number, address or device. */
  readonly endpoint: string;
  /** A client needs read access to this resource to see or delete the capture. */
  readonly resource: ChannelName;
  readonly messageId: string;
  /** Unix ms. */
  readonly capturedAt: number;
  readonly subject: string | undefined;
  readonly body: string;
}

/** A connector's captures. `client` is undefined when there are no access rules. */
export interface Captures<C extends Capture = Capture> {
  /** The captures that the client may read, oldest first. */
  list(client: Authority): readonly C[];
  remove(captures: readonly C[]): void;
}
