/** Where Azure gives a receiver less than Polymq does. */
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { refusal } from './refusal.ts';
import { SERVICE_BUS_POINTS as POINTS } from './strict-points.ts';

const PEEKED_MAX = 250;
const BATCH_DELETION_MAX = 500;
const QUOTED = /'[^']*'|"[^"]*"/g;
const MISSING_KEYWORD = /(?<![\w$.])(?:like|between)(?![\w$.])/i;

/** Whether the other messages of a session expire with one that has. `path` is the session's entity. */
export function expiresSession(strict: StrictMode, path: string): boolean {
  return strict.applies(
    POINTS['servicebus-session-expiry'],
    path,
    `A message of a session of '${path}' has expired. Azure would expire the session's other messages too.`,
  );
}

/** Whether a peek that has found `count` messages may add another. */
export function mayPeekMore(strict: StrictMode, path: string, count: number): boolean {
  if (count !== PEEKED_MAX) return true;
  return !strict.applies(
    POINTS['servicebus-peek-count'],
    path,
    `A peek into '${path}' returns more than ${PEEKED_MAX} messages. Azure would return only that many.`,
  );
}

export function checkBatchDeletionStrictly(strict: StrictMode, path: string, count: number): void {
  if (count > BATCH_DELETION_MAX)
    strict.hit(
      POINTS['servicebus-batch-deletion'],
      path,
      `A batch deletion in '${path}' asks for ${count} messages, and Azure allows ${BATCH_DELETION_MAX}.`,
      refusal('com.microsoft:argument-out-of-range'),
    );
}

export function checkSelectorStrictly(strict: StrictMode, path: string, selector: string): void {
  const [keyword] = MISSING_KEYWORD.exec(selector.replace(QUOTED, ' ')) ?? [];
  if (keyword !== undefined)
    strict.hit(
      POINTS['servicebus-selector-keyword'],
      path,
      `The selector of a receiver of '${path}' uses ${keyword.toUpperCase()}, which Azure's selectors do not support.`,
      refusal('amqp:not-allowed'),
    );
}

/** `first` is the queue or topic that a client with cross-entity transactions has used first, and `owner` that of the receiver. */
export function checkCrossEntityReceiver(strict: StrictMode, first: string, owner: string): void {
  if (owner !== first)
    strict.hit(
      POINTS['servicebus-cross-entity-receiver'],
      owner,
      'Local transactions cannot span multiple top-level entities such as queue or topic. ' +
        `This client has cross-entity transactions and has used '${first}' first, so in Azure it cannot receive from '${owner}'. Use a second client.`,
      refusal('amqp:not-allowed'),
    );
}
