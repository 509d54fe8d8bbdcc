import type { MessageFormat } from '../../connectors/kit/resources/message-format.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { StoredMessage } from '../../core/message.ts';

/** The format of the protocol that sent a message. Undefined for a native message. */
export function senderFormatOf(manager: ResourceManager, message: StoredMessage): MessageFormat | undefined {
  return manager.kinds
    .map((kind) => manager.collection(kind).format)
    .find((format) => format !== undefined && format.protocol === message.origin?.protocol);
}

/** The priority that the sender gave a message, if any. */
export function givenPriorityOf(manager: ResourceManager, message: StoredMessage): number | undefined {
  return message.priority > 0 ? message.priority : senderFormatOf(manager, message)?.priorityOf?.(message);
}
