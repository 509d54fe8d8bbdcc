/* The steps of a Pub/Sub script. Resources have short names such as `t0`, which a session makes unique. */

export interface Message {
  /** Unique in its script. */
  readonly n: number;
  /** How its body departs from the Avro schema, which only a topic with that schema checks. */
  readonly flaw?: 'omits-default' | 'omits-required' | 'wrong-type' | 'extra-field';
  readonly attributes?: Readonly<Record<string, string>>;
}

export interface SubscriptionSettings {
  readonly ackDeadlineSeconds?: number;
  readonly messageRetentionDuration?: string;
  readonly retainAckedMessages?: boolean;
  readonly enableMessageOrdering?: boolean;
  readonly deadLetterPolicy?: { readonly deadLetterTopic: string; readonly maxDeliveryAttempts: number };
}

export type Kind = 'topics' | 'subscriptions' | 'snapshots' | 'schemas';

export type Step =
  | { readonly do: 'schema'; readonly name: string; readonly isBroken?: boolean }
  | { readonly do: 'topic'; readonly name: string; readonly schema?: string; readonly retention?: string }
  | {
      readonly do: 'subscription';
      readonly name: string;
      readonly topic: string;
      readonly settings: SubscriptionSettings;
    }
  | { readonly do: 'update'; readonly name: string; readonly settings: SubscriptionSettings }
  | { readonly do: 'snapshot'; readonly name: string; readonly subscription: string }
  | { readonly do: 'get' | 'delete'; readonly kind: Kind; readonly name: string }
  /** With `topic`, it lists what belongs to that topic. */
  | { readonly do: 'list'; readonly kind: Kind; readonly topic?: string }
  | {
      readonly do: 'publish';
      readonly topic: string;
      readonly key?: string;
      readonly messages: readonly Message[];
    }
  /** Takes all that is available, and holds it. From an ordered subscription, it acknowledges at once. */
  | { readonly do: 'pull'; readonly subscription: string }
  /** Settles the held messages whose number is a multiple of `every`. */
  | { readonly do: 'ack' | 'nack'; readonly subscription: string; readonly every: number }
  /** `to` is a snapshot's name, or a time before or after all messages. */
  | { readonly do: 'seek'; readonly subscription: string; readonly to: string };

export function* simpler(step: Step): Iterable<Step> {
  if (step.do === 'publish' && step.messages.length > 1)
    for (const message of step.messages) yield { ...step, messages: [message] };
  if (step.do !== 'subscription' && step.do !== 'update') return;
  const entries = Object.entries(step.settings);
  if (step.do === 'update' && entries.length === 1) return;
  for (const left of entries)
    yield { ...step, settings: Object.fromEntries(entries.filter((one) => one !== left)) };
}
