import type { ChannelName } from '../../core/channel-name.js';
import type { FanOutTarget } from '../../core/log-types.js';
import type { Translator } from '../../core/message.js';
import type { DeadLetterRouter } from '../../core/dead-letter-types.js';
import type { MessageSelector } from '../../core/queue-types.js';

/** What this node's connectors have registered. It applies to every partition that the node leads. */
export interface Extensions {
  readonly translators: Map<string, Translator>;
  readonly routers: Map<string, DeadLetterRouter>;
  /** See `ConsumeRequest.selectorSource`. */
  compileSelector?: (source: string) => MessageSelector;
  /** Keyed by the log's name, with aliases resolved. */
  readonly fanOuts: Map<ChannelName, readonly FanOutTarget[]>;
}
