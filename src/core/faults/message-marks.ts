import type { ChannelName } from '../channel-name.ts';
import type { FaultKind } from '../ports/faults.ts';
import type { MessageTable } from '../queue/state/message-table.ts';
import type { FaultRule, FaultRules } from './fault-rules.ts';
import type { FaultScope } from './fault-scope.ts';

/** One message that was published to a topic or exchange. All its copies share this object. */
export interface Publication {
  readonly topic: ChannelName;
  /** A fault on the topic decides once, for all copies. */
  readonly decisions: Map<FaultRule, boolean>;
}

/** What faults remember about one message in a queue. It is kept in memory only. */
export interface Mark {
  publication?: Publication | undefined;
  isDuplicated?: boolean;
  /** Unix ms until which a fault holds the message back. */
  heldUntil?: number;
}

/** The marks of queued messages, and the choice of the fault that applies to one. */
export class MessageMarks {
  readonly #table: MessageTable;
  readonly #rules: FaultRules;
  readonly #scope: FaultScope;
  /** Keyed by the slot's extras, which are dropped with the message. A reused slot therefore has no mark. */
  readonly #marks = new WeakMap<object, Mark>();

  constructor(table: MessageTable, rules: FaultRules, scope: FaultScope) {
    this.#table = table;
    this.#rules = rules;
    this.#scope = scope;
  }

  find(slot: number): Mark | undefined {
    const extras = this.#table.extras.get(slot);
    return extras === undefined ? undefined : this.#marks.get(extras);
  }

  /** The slot's mark, which is created if it has none. */
  of(slot: number): Mark {
    const mark = this.find(slot) ?? {};
    this.#marks.set(this.#table.extrasOf(slot), mark);
    return mark;
  }

  /** The oldest fault of a kind that applies to a message, by its queue or by the topic that it was published to. */
  choose(kind: FaultKind, queue: ChannelName, slot: number): FaultRule | undefined {
    const publication = this.find(slot)?.publication;
    return this.#rules.all.find((rule) => {
      if (rule.input.kind !== kind) return false;
      if (this.#scope.covers(rule, queue)) return rule.offer();
      if (publication === undefined || !this.#scope.covers(rule, publication.topic)) return false;
      const applies = publication.decisions.get(rule) ?? rule.offer();
      publication.decisions.set(rule, applies);
      return applies;
    });
  }
}
