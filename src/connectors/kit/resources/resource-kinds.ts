/** Describes a kind of resource, so that the admin API and its clients need to know no protocol. */
export interface KindDescription {
  /** Such as `Amazon SQS`. */
  readonly protocolName: string;
  /** Such as `SQS queue`. */
  readonly type: string;
  readonly role: 'topic' | 'queue' | 'route' | 'reader';
  /** The kinds that its resources can link to. */
  readonly linksTo: readonly string[];
  /** Set for a kind that only joins its source to its target, and is therefore an edge of the topology: the edge's relation. */
  readonly edge?: 'subscription' | 'binding' | 'route';
  /** Set for a kind that is a node of the topology, but counts as a subscription of its source: the source's kind. */
  readonly subscribesTo?: string;
  /**
   * Where its messages come from, besides dead-lettering and moves. Waits and faults refuse what needs another source, such as a
   * `send` fault without `clients`, or a queue's event `filtered` without `subscriptions`. Default: only `clients`.
   */
  readonly sources?: readonly ('clients' | 'subscriptions' | 'schedules')[];
  /** Of a queue whose clients cannot ask for messages, so that no answer to a receive can be late or lost. */
  readonly onlyPushes?: true;
  /** Of a log whose clients ask for its events instead of subscribing, so that an answer can be late or lost. */
  readonly isPolled?: true;
  /** The broker delivers to its targets through a queue that has its channel's name, except straight to other queues. */
  readonly deliversToTargets?: true;
  /** Its resources can have `deliversFrom`, so that they can be paused. Queues and readers need not say so. */
  readonly hasDeliveries?: true;
  /** Its resources are parts of others, whose stats count their messages. */
  readonly isNested?: boolean;
  /** The `name` of its definition is a full resource name, by which clients address it. */
  readonly hasFullNames?: boolean;
  /** The structures of its definition that the protocol's update replaces as a whole, although a form edits their fields singly. */
  readonly replacedStructures?: readonly string[];
  /** What a field's new value does to the messages that are already stored, as the end of "It holds 3 messages, and will". */
  readonly effectOnStored?: (
    field: string,
    value: unknown,
  ) => { readonly text: string; readonly isLoss: boolean } | undefined;
  /** Empty for a kind that only clients create. */
  readonly fields: readonly DefinitionField[];
}

/** One field of a definition, for a form. The protocol's operations check the values. */
export interface DefinitionField {
  /** Where it is in the definition, such as `['attributes', 'VisibilityTimeout']`. */
  readonly path: readonly string[];
  /** A `map` has text values. `json` is any JSON value. */
  readonly type: 'text' | 'number' | 'boolean' | 'choice' | 'json' | 'map';
  readonly help: string;
  readonly required?: boolean;
  readonly default?: string | number | boolean;
  readonly min?: number;
  readonly max?: number;
  readonly unit?: string;
  readonly choices?: readonly string[];
  /** It cannot be updated. */
  readonly fixed?: boolean;
  /** Few users need it. */
  readonly advanced?: boolean;
  /** Its value is the name of a resource of this kind. */
  readonly references?: string;
  /** With `references`: its value is not the name, but what the resource's JSON has at this path, such as `addresses.arn`. */
  readonly referencesBy?: string;
  /** Replaces the path in a form. */
  readonly label?: string;
  /** Of a JSON object: its members, which a form edits singly. Emptying the first removes the object. */
  readonly parts?: readonly Omit<DefinitionField, 'parts'>[];
}

/** The kinds of the channels that no connector's prefix claims. The admin API uses them even while the native connector is off. */
export const NATIVE_KINDS = { queue: 'native-queue', log: 'native-log' } as const;

export function isNativeKind(kind: string): boolean {
  return kind === NATIVE_KINDS.queue || kind === NATIVE_KINDS.log;
}

/** The options of a field that says which resource it is. */
export const KEY_FIELD = { required: true, fixed: true } as const;
export const ADVANCED = { advanced: true } as const;

/** `path` is separated by dots. */
export function field(
  path: string,
  type: DefinitionField['type'],
  help: string,
  options: Omit<DefinitionField, 'path' | 'type' | 'help'> = {},
): DefinitionField {
  return { path: path.split('.'), type, help, ...options };
}
