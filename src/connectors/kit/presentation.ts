/** A protocol as users see it in the console, the command line and the test kit. One connector can serve several. */
export interface ProtocolDescription {
  /** The word for `--protocol`, in lower case and without hyphens. The names of its kinds start with it and a hyphen. */
  readonly name: string;
  /** A short name for tabs and help texts. */
  readonly title: string;
  /** The colour of its marks in the console, which must be visible on white and on black. */
  readonly color: `#${string}`;
  /** The setting that gives one of its queues a dead-letter queue, if it has one. */
  readonly deadLetterSetting?: string;
  /** Every kind of resource that it has. */
  readonly kinds: readonly KindPresentation[];
}

/** Where the console lists a kind, and what that list needs to know. */
export type KindPresentation = QueuePresentation | TopicPresentation | RoutePresentation | ReaderPresentation;

interface CommonPresentation {
  readonly kind: string;
  /** The title of its tab in the list. Default: the protocol's title. */
  readonly tab?: string;
  /** Replaces its resources' `type` where that is unclear beside the types of other protocols. */
  readonly title?: string;
  /** Replaces a type that is too long for a node of the topology map. */
  readonly shortTitle?: string;
  /** A regular expression for a part of its resources' names that is not shown. */
  readonly hiddenInNames?: string;
  /** Likewise for the parts that only the topology map leaves out, where names are cut at their end. */
  readonly hiddenOnMap?: string;
  readonly form?: FormRules;
}

interface SendablePresentation extends CommonPresentation {
  /** What a message can have besides its body and attributes. */
  readonly sendOptions: readonly SendOption[];
  /** The protocol's own fields of a message. `publish` gets the values in `AdminMessage.fields`, and checks them. */
  readonly sendProperties?: readonly SendProperty[];
  /** The types that attributes can have, the default first, and a sentence on how values are written. Absent: they are text. */
  readonly attributeTypes?: { readonly names: readonly string[]; readonly help: string };
  /** The protocol's term for attributes. Default: `Attributes`. */
  readonly attributesLabel?: string;
  readonly messageTerms?: MessageTerms;
}

interface QueuePresentation extends SendablePresentation {
  readonly list: 'queues';
  /** For a queue that gets its messages through routes of its own. */
  readonly subscribe?: SubscribeDialog;
}

interface TopicPresentation extends SendablePresentation {
  readonly list: 'topics';
  /** Null if its subscribers are not resources. */
  readonly subscribe: SubscribeDialog | null;
  /** The title of the tab with the delayed messages that wait in the topic's own queue, if it has one. */
  readonly delayedTab?: string;
  /** For topics that nobody creates, because every name is one: the field of the send form that chooses the topic. */
  readonly nameField?: { readonly label: string; readonly help: string };
  /** Its tab shows the levels of the names as a tree. `valueField` is a text of the definition that is shown in place of the figures. */
  readonly tree?: { readonly separator: string; readonly valueField?: string };
}

interface ReaderPresentation extends CommonPresentation {
  readonly list: 'groups';
}

/** A kind that joins a source to a target. Each list has paths in the definition, of which the first with a value is shown. */
interface RoutePresentation extends CommonPresentation {
  readonly list: 'routing';
  readonly tab: string;
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly filter: readonly string[];
}

/** The protocol's words for the states of a message and for its group, each with a capital letter. */
interface MessageTerms {
  readonly ready: string;
  readonly delayed: string;
  readonly inFlight: string;
  readonly parked: string;
  readonly group: string;
}

export interface SendOption {
  /** The field of the publish request. */
  readonly field: 'groupId' | 'deduplicationId' | 'routingKey' | 'delayMs';
  readonly label: string;
  /** Only resources whose names end so take it. */
  readonly withSuffix?: string;
  /** Resources whose names end so do not take it. */
  readonly withoutSuffix?: string;
}

export interface SendProperty {
  /** Its name in a publish request and in `--property`. A copy of a message gets the value of this name in `ShownMessage.properties`. */
  readonly name: string;
  readonly label: string;
  readonly help?: string;
  /** Few users need it. */
  readonly advanced?: boolean;
  /** Its value is the name of a resource of this kind. */
  readonly references?: string;
}

export const DELAY: SendOption = { field: 'delayMs', label: 'Delay in seconds' };

/** The dialog on a topic's page that creates a resource which receives the topic's messages. */
interface SubscribeDialog {
  /** The kind that it creates. */
  readonly kind: string;
  readonly button: string;
  /** The label of their number. */
  readonly countLabel: string;
  /** The fields that are filled in, each with the path of its value in the topic's JSON, such as `id` or `definition.vhost`. */
  readonly fields: Readonly<Record<string, string>>;
}

/** How the values of a form become a definition. Paths are separated by dots. */
interface FormRules {
  /** The values in this structure are sent as text whatever their type. */
  readonly textStructure?: string;
  /** A structure that only sets another field. The form offers that field in place of the structure. */
  readonly shorthand?: { readonly structure: string; readonly sets: string };
}

/** Shell commands that send a first message with a client of the protocol. */
export interface ClientExample {
  /** Completes "Or use …". */
  readonly tool: string;
  /** The listener whose address replaces `{url}`, `{host}` and `{port}`. */
  readonly listener: string;
  readonly commands: readonly string[];
}
