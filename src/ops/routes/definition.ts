import * as v from 'valibot';
import { stringifyExactJson } from '../../base/exact-json.ts';
import { declarationsSetting } from '../../input/schemas/settings.ts';
import { filledText, structure, tableOf, textLike } from '../../input/schemas/shapes.ts';
import { channelNameProblem } from '../../core/channel-name.ts';

/** The most characters in a key or in a value of a filter. */
const TEXT_CHARS_MAX = 1_024;
/** The most values that a filter lists for one attribute, and the most attributes. */
const CONDITIONS_MAX = 100;

const channel = v.pipe(
  v.string(),
  v.check(
    (name) => channelNameProblem(name) === undefined,
    ({ input }) => `is not valid, because ${channelNameProblem(input) ?? ''}`,
  ),
);
const text = v.pipe(v.string(), v.maxLength(TEXT_CHARS_MAX));
const number = v.pipe(
  v.number(),
  v.check(
    (given) => Math.abs(given) <= Number.MAX_SAFE_INTEGER,
    'has more digits than a number keeps. Put it in quotes',
  ),
);
const scalar = v.union([text, number, v.boolean()]);
const values = v.union(
  [scalar, v.pipe(v.array(scalar), v.nonEmpty(), v.maxLength(CONDITIONS_MAX))],
  `must be a value or a list of 1 to ${CONDITIONS_MAX} values`,
);
const attributes = v.pipe(
  tableOf(values),
  v.check(
    (table) => Object.keys(table).length <= CONDITIONS_MAX,
    `must name at most ${CONDITIONS_MAX} attributes`,
  ),
);

/** A pattern with a long number becomes text, because the store would round that number in an object. */
const pattern = v.pipe(
  v.union([v.string(), tableOf(v.unknown())], 'must be an event pattern'),
  v.transform((given) => {
    const exact = typeof given === 'string' ? given : stringifyExactJson(given);
    return /\d{16}/.test(exact) ? exact : given;
  }),
);
const start = v.pipe(
  v.string(),
  v.check(
    (given) =>
      given === 'new' || given === 'first' || (/^\d{4}-\d\d-\d\d/.test(given) && Date.parse(given) >= 0),
    'must be new, first or an ISO 8601 time',
  ),
);

const fields = {
  name: v.optional(
    textLike(
      /^\w([\w.-]{0,126}\w)?$/,
      'up to 128 letters, digits, underscores, dots and hyphens, with no dot or hyphen at an end',
    ),
  ),
  from: channel,
  to: channel,
  filter: v.optional(
    structure({ attributes: v.optional(attributes), key: v.optional(values), body: v.optional(pattern) }),
  ),
  key: v.optional(text),
  start: v.optional(start),
  paused: v.optional(v.boolean()),
  keepTypes: v.optional(v.boolean()),
  encode: v.optional(v.boolean()),
  decode: v.optional(v.boolean()),
  standardJson: v.optional(v.boolean()),
  fromKind: v.optional(filledText),
  toKind: v.optional(v.string()),
};

const routeDefinition = structure(fields);

/** For the admin API, where an update lists only what changes. */
export const routeChanges = structure({ ...fields, to: v.optional(channel) });

export type RouteDefinition = v.InferOutput<typeof routeDefinition>;
export type RouteFilter = NonNullable<RouteDefinition['filter']>;

export const routesSetting = declarationsSetting(
  routeDefinition,
  'Routes. Each moves the messages of a queue, or copies those of a topic, to a ' +
    'resource of any protocol. It has the channel names `from` and `to`, and may have `name`, `filter` (`attributes`, ' +
    '`key`, `body`), `key`, `start`, `paused`, `keepTypes`, `encode`, `decode`, `standardJson`, `fromKind` and `toKind`.',
);
