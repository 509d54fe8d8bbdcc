import type { ChannelName } from '../../core/channel-name.js';
import type { FanOutTarget } from '../../core/log/types.js';
import type { Translator } from '../../core/message.js';
import type { DeadLetterRouter } from '../../core/queue/types.js';

/** What this node's connectors have brought, for whichever partition it comes to own. */
export interface Extensions {
  readonly translators: Map<string, Translator>;
  readonly routers: Map<string, DeadLetterRouter>;
  /** By the real name of their log. */
  readonly fanOuts: Map<ChannelName, readonly FanOutTarget[]>;
}
