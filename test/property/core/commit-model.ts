import type { LeaseToken } from '../../../src/core/queue-types.ts';

export const DELIVERY_LIMIT = 3;

export interface ModelMessage {
  readonly group: string;
  body: string;
  state: 'ready' | 'delayed' | 'in-flight';
  isParked: boolean;
  receives: number;
  /** That of its last delivery. */
  token?: LeaseToken;
}

/** What a queue with locked groups must hold. It has a dead-letter queue, and its delayed messages go to the tail. */
export class CommitModel {
  /** In sequence order. */
  messages: ModelMessage[] = [];
  dead: string[] = [];
  states: Record<string, string> = {};

  copy(): CommitModel {
    return Object.assign(new CommitModel(), structuredClone(Object.fromEntries(Object.entries(this))));
  }

  in(state: ModelMessage['state'], { group, isParked }: Partial<ModelMessage> = {}): ModelMessage[] {
    return this.messages.filter(
      (one) =>
        one.state === state &&
        (group ?? one.group) === one.group &&
        (isParked ?? one.isParked) === one.isParked,
    );
  }

  add(group: string, body: string, isDelayed: boolean): void {
    this.messages.push({ group, body, state: isDelayed ? 'delayed' : 'ready', isParked: false, receives: 0 });
  }

  settle(message: ModelMessage, outcome: 'ack' | 'nack' | 'uncounted' | 'reject' | 'park'): void {
    const dies =
      outcome === 'reject' || (['nack', 'park'].includes(outcome) && message.receives >= DELIVERY_LIMIT);
    if (dies) this.dead.push(message.body);
    if (dies || outcome === 'ack') this.messages = this.messages.filter((one) => one !== message);
    if (outcome === 'uncounted') message.receives--;
    message.isParked ||= outcome === 'park';
    message.state = message.isParked ? 'delayed' : 'ready';
  }

  endDelays(): void {
    const due = this.in('delayed', { isParked: false });
    for (const one of due) one.state = 'ready';
    this.messages = [...this.messages.filter((one) => !due.includes(one)), ...due];
  }

  /** The state after a restart, which ends all leases and never takes a last delivery. */
  restarted(): CommitModel {
    const next = this.copy();
    for (const one of next.in('in-flight'))
      next.settle(one, one.receives >= DELIVERY_LIMIT ? 'uncounted' : 'nack');
    return next;
  }

  get view(): object {
    return {
      messages: this.messages.map(({ group, body, state, isParked, receives }) => [
        group,
        body,
        state,
        isParked,
        receives,
      ]),
      parked: this.in('delayed', { isParked: true }).length,
      dead: this.dead.toSorted(),
      states: this.states,
    };
  }
}
