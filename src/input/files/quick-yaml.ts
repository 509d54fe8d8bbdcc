// Reads ordinary YAML with js-yaml's parser, which is ten times as fast as that of `yaml`, and gives the nodes that `yaml` would give.
import { EVENT_ID, SCALAR_STYLE, getScalarValue, parseEvents, type Event, type ScalarEvent } from 'js-yaml';
import { Alias, Pair, Scalar, Schema, YAMLMap, YAMLSeq, isScalar, type Node, type ScalarTag } from 'yaml';

const NO_OFFSET = -1;
/** The types of unquoted scalars: null, booleans and numbers. */
const PLAIN_TYPES = new Schema({ schema: 'core' }).tags.filter((tag): tag is ScalarTag => 'test' in tag);
/**
 * What the two parsers read differently: a carriage return without a line feed, a line break behind a backslash, a tab in the
 * indentation, a byte order mark, and an anchor that touches a bracket.
 */
const DISPUTED = /\r(?!\n)|\\\r?\n|^ *\t|\ufeff|&[^\s&[{]*[[{]/m;

/** The text has something that is left to the other parser. */
class Unusual extends Error {}

/**
 * The contents of a single document, without positions. Undefined for a syntax error, an empty file, several documents, a directive, a
 * tag or an empty key.
 */
export function quickYaml(text: string): Node | undefined {
  if (DISPUTED.test(text)) return undefined;
  try {
    const [document, ...events] = parseEvents(text, {});
    if (document?.type !== EVENT_ID.DOCUMENT || document.directives.length > 0) return undefined;
    const rest = events.values();
    const contents = nodeOf(text, rest);
    const isOnlyDocument = rest.drop(1).next().done === true;
    return isOnlyDocument && !isScalar(contents) ? contents : undefined;
  } catch {
    return undefined;
  }
}

/** Undefined at the end of a map, a list or the document. */
function nodeOf(text: string, events: Iterator<Event, undefined>): Node | undefined {
  const event = events.next().value;
  if (event === undefined || event.type === EVENT_ID.POP || event.type === EVENT_ID.DOCUMENT)
    return undefined;
  if (event.type === EVENT_ID.ALIAS) return new Alias(text.slice(event.anchorStart, event.anchorEnd));
  if (event.tagStart !== NO_OFFSET) throw new Unusual();
  let node: Scalar | YAMLSeq | YAMLMap;
  if (event.type === EVENT_ID.SCALAR) node = scalarOf(text, event);
  else if (event.type === EVENT_ID.SEQUENCE) {
    node = new YAMLSeq();
    for (let item = nodeOf(text, events); item !== undefined; item = nodeOf(text, events))
      node.items.push(item);
  } else {
    node = new YAMLMap();
    for (let key = nodeOf(text, events); key !== undefined; key = nodeOf(text, events)) {
      if (isScalar(key) && key.source === '') throw new Unusual();
      node.items.push(new Pair(key, nodeOf(text, events)));
    }
  }
  if (event.anchorStart !== NO_OFFSET) node.anchor = text.slice(event.anchorStart, event.anchorEnd);
  return node;
}

function scalarOf(text: string, event: ScalarEvent): Scalar {
  const source = getScalarValue(text, event);
  const isPlain = event.style === SCALAR_STYLE.PLAIN;
  const type = isPlain ? PLAIN_TYPES.find(({ test }) => test?.test(source)) : undefined;
  const value = type === undefined ? source : type.resolve(source, () => undefined, {});
  const scalar = isScalar(value) ? value : new Scalar(value);
  scalar.source = source;
  if (isPlain) scalar.type = Scalar.PLAIN;
  return scalar;
}
