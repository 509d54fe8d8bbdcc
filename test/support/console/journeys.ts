import { expect } from 'vitest';
import type { MessageEvent, MessageEvents } from '../../../src/core/ports/observer.ts';

/** An event with its content copied. */
type Recorded = MessageEvent & { readonly body?: string; readonly attributes?: Record<string, string> };

const PATIENCE = { timeout: 15_000, interval: 10 };

/** Records the message events of a broker, and follows a message through its copies. */
export class Journeys {
  readonly all: Recorded[] = [];
  readonly detach: () => void;

  constructor(events: MessageEvents) {
    this.detach = events.attach((event) => {
      const content = event.content?.();
      this.all.push({
        ...event,
        ...(content && {
          body: Buffer.from(content.body).toString(),
          attributes: Object.fromEntries(content.attributes),
        }),
      });
    });
  }

  /** The events of a message and of all its copies, in order. */
  of(messageId: string | null | undefined): readonly Recorded[] {
    const ids = new Set([messageId]);
    for (const event of this.all)
      if (event.parentId !== undefined && ids.has(event.parentId)) ids.add(event.messageId);
    return this.all.filter((event) => ids.has(event.messageId));
  }

  /** Each event as `event resource < source > target: reason`. */
  lines(messageId: string | null | undefined): readonly string[] {
    const part = (sign: string, text: string | undefined): string =>
      text === undefined ? '' : `${sign} ${text}`;
    return this.of(messageId).map(
      ({ event, resource, source, target, reason }) =>
        `${event} ${resource}${part(' <', source)}${part(' >', target)}${part(':', reason)}`,
    );
  }

  /** Waits until the journey is exactly this. */
  async reaches(messageId: string | null | undefined, lines: readonly unknown[]): Promise<void> {
    await expect.poll(() => this.lines(messageId), PATIENCE).toEqual(lines);
  }
}
