import type { ChannelName } from '../../core/channel-name.ts';
import type { FanOutTarget } from '../../core/log-types.ts';
import type { Translator } from '../../core/message.ts';
import type { DeadLetterRouter } from '../../core/dead-letter-types.ts';
import type { MessageSelector } from '../../core/queue-types.ts';

/** What this node's connectors have registered. It applies to every partition that the node leads. */
export interface Extensions {
  readonly translators: Map<string, Translator>;
  readonly routers: Map<string, DeadLetterRouter>;
  /** See `ConsumeRequest.selectorSource`. */
  compileSelector?: (source: string) => MessageSelector;
  /** Keyed by the log's name, with aliases resolved. */
  readonly fanOuts: Map<ChannelName, readonly FanOutTarget[]>;
}
