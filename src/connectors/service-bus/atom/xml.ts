/** Reads XML by local names, because each SDK uses other prefixes, and writes it. */
import { parseXml, XmlElement } from '@rgrove/parse-xml';
import { badArgument } from '../errors.ts';

export type { XmlElement };

export const SERVICE_BUS_NAMESPACES = {
  xmlns: 'http://schemas.microsoft.com/netservices/2010/10/servicebus/connect',
  'xmlns:i': 'http://www.w3.org/2001/XMLSchema-instance',
};

/** The parser calls itself for each level of nesting, which this bounds too. */
export const ELEMENTS_MAX = 2_000;

const ESCAPES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  '\r': '&#13;',
};
/** What must be escaped, and what XML cannot hold at all. */
const SPECIAL = /[&<>"]|[^\t\n\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu;

export function readXml(body: Buffer): XmlElement | undefined {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(body);
    if ((text.match(/<[^/]/g)?.length ?? 0) > ELEMENTS_MAX)
      throw new Error(`It has more than ${ELEMENTS_MAX} elements`);
    return parseXml(text).root ?? undefined;
  } catch (error) {
    const [reason = ''] = (error as Error).message.split('\n', 1);
    throw badArgument(`The request's body cannot be read as XML: ${reason.slice(0, 300)}`);
  }
}

const withoutPrefix = (name: string): string => name.slice(name.indexOf(':') + 1);

function attributeOf({ attributes }: XmlElement, name: string): string | undefined {
  return Object.entries(attributes).find(([key]) => withoutPrefix(key) === name)?.[1];
}

export function nameOf(element: XmlElement): string {
  return withoutPrefix(element.name);
}

/** The element's XML Schema type. */
export function typeOf(element: XmlElement): string {
  return withoutPrefix(attributeOf(element, 'type') ?? '');
}

/** Leaves out elements that are marked as nil. */
export function childrenOf(parent: XmlElement | undefined, name?: string): XmlElement[] {
  return (parent?.children ?? []).filter(
    (child): child is XmlElement =>
      child instanceof XmlElement &&
      (name === undefined || nameOf(child) === name) &&
      attributeOf(child, 'nil') !== 'true',
  );
}

export function childOf(parent: XmlElement | undefined, name: string): XmlElement | undefined {
  return childrenOf(parent, name)[0];
}

/** Undefined if the child is absent or empty. */
export function readChildText(parent: XmlElement | undefined, name: string): string | undefined {
  const text = childOf(parent, name)?.text;
  return text === '' ? undefined : text;
}

function escape(text: string): string {
  return text.replace(SPECIAL, (character) => ESCAPES[character] ?? '\ufffd');
}

/** A list holds XML that is already written. Undefined content gives no element. */
export type Content = string | number | boolean | undefined | readonly string[];

export function element(
  name: string,
  content: Content,
  attributes: Readonly<Record<string, string>> = {},
): string {
  if (content === undefined) return '';
  const start = [name, ...Object.entries(attributes).map(([key, value]) => `${key}="${escape(value)}"`)].join(
    ' ',
  );
  return `<${start}>${typeof content === 'object' ? content.join('') : escape(String(content))}</${name}>`;
}

export function elements(contents: Readonly<Record<string, Content>>): string[] {
  return Object.entries(contents).map(([name, content]) => element(name, content));
}

export function timeText(unixMs: number): string {
  return new Date(unixMs).toISOString();
}
