import * as v from 'valibot';
import { boolean, choice, list, map, object, text } from './fields.ts';

const sendOption = object({
  field: choice(['groupId', 'deduplicationId', 'routingKey', 'delayMs']),
  label: text(),
  withSuffix: v.optional(text('Only resources whose names end so take it.')),
  withoutSuffix: v.optional(text('Resources whose names end so do not take it.')),
});

const sendProperty = object({
  name: text(),
  label: text(),
  help: v.optional(text()),
  advanced: v.optional(boolean('Few users need it.')),
  references: v.optional(text('Its value is the name of a resource of this kind.')),
});

const subscribeDialog = object({
  kind: text('The kind of resource that receives the messages of a topic.'),
  button: text(),
  countLabel: text(),
  fields: map(text("The path of the field's first value in the topic's JSON.")),
});

const formRules = object({
  textStructure: v.optional(text('The values in this structure are sent as text.')),
  shorthand: v.optional(object({ structure: text(), sets: text('The field that the structure sets.') })),
});

const kindPresentation = object({
  kind: text(),
  list: choice(['queues', 'topics', 'routing', 'groups']),
  tab: text('The title of its tab in that list.'),
  title: v.optional(text("Shown in place of its resources' type.")),
  shortTitle: v.optional(text('Shown on the topology map.')),
  hiddenInNames: v.optional(text('A regular expression for a part of the names that is not shown.')),
  hiddenOnMap: v.optional(text('Likewise for the parts that only the topology map leaves out.')),
  form: v.optional(formRules),
  sendOptions: v.optional(list(sendOption, 'The optional fields of a publish request that it takes.')),
  sendProperties: v.optional(list(sendProperty, 'What the `properties` of a publish request may have.')),
  attributeTypes: v.optional(
    object({ names: list(text(), 'The default comes first.'), help: text('How values are written.') }),
  ),
  attributesLabel: v.optional(text("The protocol's term for attributes.")),
  messageTerms: v.optional(
    object(
      { ready: text(), delayed: text(), inFlight: text(), parked: text(), group: text() },
      "The protocol's words for the states of a message and for its group.",
    ),
  ),
  delayedTab: v.optional(text('Of a topic that holds delayed messages itself: the title of their tab.')),
  nameField: v.optional(
    object(
      { label: text(), help: text() },
      "Of topics that need no creating: the send form's field for the name.",
    ),
  ),
  tree: v.optional(
    object(
      {
        separator: text('Divides the names into levels.'),
        valueField: v.optional(text("The definition's field that is shown beside a name.")),
      },
      'Of topics that are listed as a tree.',
    ),
  ),
  subscribe: v.optional(v.nullable(subscribeDialog)),
  from: v.optional(list(text(), "Of a route: the definition's paths that can name its source.")),
  to: v.optional(list(text(), 'Likewise for its target.')),
  filter: v.optional(list(text(), 'Likewise for its filter.')),
});

const protocol = object({
  name: text('The word for the `protocol` parameters.'),
  title: text(),
  connector: text(),
  color: text('A CSS colour.'),
  channelPrefixes: list(text(), 'What the channel names of its resources start with.'),
  deadLetterSetting: v.optional(text('The setting that gives a queue a dead-letter queue.')),
  kinds: list(kindPresentation, 'Its kinds of resources.'),
});

const listener = object({
  name: text("Its name in `/ready` and in a connection's `protocol`."),
  title: text(),
  protocol: text('The first protocol that it serves.'),
  scheme: text('The scheme of its URL. It is empty if clients take only a host and a port.'),
  example: v.optional(
    object({
      tool: text(),
      commands: list(text(), 'Shell commands, with `{url}`, `{host}` and `{port}` to be replaced.'),
    }),
  ),
});

export const Protocols = object({
  protocols: list(protocol, 'All protocols, enabled or not.'),
  listeners: list(listener, 'All client listeners, open or not.'),
});
