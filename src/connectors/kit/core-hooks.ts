import type { Gatekeeper, RegistryRule } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Faults } from '../../core/faults/faults.ts';
import type { Translator } from '../../core/message.ts';
import type { DeliveryGuarantees, ErrorChoices, FaultKind } from '../../core/ports/faults.ts';
import type { MessageEvents, ProtocolView } from '../../core/ports/observer.ts';
import type { DeadLetterRouter } from '../../core/dead-letter-types.ts';
import { belongsTo, type ChannelPrefix } from './channel-prefixes.ts';
import type { OwnBroker } from '../../core/own-broker.ts';
import type { FindConsumers } from '../../core/ports/consumers.ts';

/** What the core must know of a protocol. All parts but `faultErrors` are required, so that leaving one empty is a decision. */
export interface CoreHooks {
  /** One entry for each of the descriptor's channel prefixes, by prefix. */
  readonly channels: Readonly<Record<string, ChannelHooks>>;
  /** The rights that a client needs to change a registry entry, by the entry's kind or by the kind's first part, such as `gcp.`. */
  readonly registryRules: Readonly<Record<string, RegistryRule>>;
  /** Let other protocols read its messages, by the protocol name in a message's origin. */
  readonly translators: Readonly<Record<string, Translator>>;
  /** Choose the targets of dead letters, by the scheme in a queue's dead-letter settings. */
  readonly routers: Readonly<Record<string, DeadLetterRouter>>;
  /** What an `error` fault can ask for, by channel prefix. The connector looks the name up with `chosenError`. */
  readonly faultErrors?: Readonly<Record<string, ErrorChoices>>;
}

export interface ChannelHooks {
  /** How traces and waits show the messages of these channels. */
  readonly view: ProtocolView;
  /** Whether a channel keeps its order and delivers once, which decides the faults that it can get. */
  readonly guaranteesOf: (name: string) => DeliveryGuarantees;
  /** For batch logs, to which the connector applies faults itself: the kinds that it applies besides the faults on calls. */
  readonly logFaultKinds?: readonly FaultKind[];
  /** For `waitForConsumer`, where a client that waits for messages is not the same as one that is subscribed. */
  readonly findConsumers?: FindConsumers;
  /** Some of these queues have an `owner`, whom their traces must remember. */
  readonly hasPrivateQueues?: true;
}

/** The parts of a broker that hooks are installed in. Connectors never get them in this form. */
export interface HookTargets {
  readonly broker: OwnBroker;
  readonly gate: Gatekeeper;
  readonly events: MessageEvents;
  readonly faults?: Faults | undefined;
}

/** Throws, and installs nothing, if `hooks` does not describe exactly the `prefixes`, which are those of the connector's descriptor. */
export function installHooks(
  { broker, gate, events, faults }: HookTargets,
  hooks: CoreHooks,
  prefixes: readonly ChannelPrefix[],
): void {
  const undeclared = Object.keys(hooks.channels).find(
    (one) => !prefixes.some(({ prefix }) => prefix === one),
  );
  if (undeclared !== undefined)
    throw new Error(`hooks.channels describes the prefix '${undeclared}', which is not in the descriptor`);
  const channels = prefixes.map((one) => {
    const described = hooks.channels[one.prefix];
    if (described === undefined)
      throw new Error(`hooks.channels does not describe the descriptor's prefix '${one.prefix}'`);
    return { one, described };
  });
  for (const { one, described } of channels) {
    const owns = (name: string): boolean => belongsTo(one, broker.registry, name);
    events.describe(owns, described.view);
    if (gate.enabled && described.hasPrivateQueues === true)
      events.ownerOf = (name) => broker.queueStats(name)?.settings.owner;
    if (described.findConsumers !== undefined) faults?.consumers.describe(owns, described.findConsumers);
    // A pattern stands for any of the prefix's channels, and a name that does not exist yet will be one of them.
    const mayOwn = (name: string): boolean =>
      owns(name) ||
      (broker.queueStats(name as ChannelName) ?? broker.logStats(name as ChannelName)) === undefined;
    faults?.describe(
      one.prefix,
      (name) => (name.includes('*') || mayOwn(name) ? described.guaranteesOf(name) : undefined),
      described.logFaultKinds,
    );
  }
  for (const [prefix, choices] of Object.entries(hooks.faultErrors ?? {}))
    faults?.errors.describe(prefix, choices);
  for (const [kind, rule] of Object.entries(hooks.registryRules)) gate.describe(kind, rule);
  for (const [protocol, translator] of Object.entries(hooks.translators))
    broker.registerTranslator(protocol, translator);
  for (const [scheme, router] of Object.entries(hooks.routers)) broker.registerRouter(scheme, router);
}
