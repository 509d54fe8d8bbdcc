import { parseXml, XmlElement } from '@rgrove/parse-xml';
import { escapeXml } from '../../wire/xml.ts';

/** An error in S3's terms. */
export class S3Error extends Error {
  readonly status: number;
  readonly code: string;
  /** Further elements of the error document. */
  readonly details: Readonly<Record<string, string>>;

  constructor(status: number, code: string, message: string, details: Readonly<Record<string, string>> = {}) {
    super(message);
    this.status = status;
    this.code = code;
    this.details = details;
  }
}

export function invalidArgument(message: string, ArgumentName: string, ArgumentValue: string): S3Error {
  return new S3Error(400, 'InvalidArgument', message, { ArgumentName, ArgumentValue });
}

export function malformedXml(reason: string): S3Error {
  const message = `The XML you provided was not well-formed or did not validate against our published schema: ${reason}`;
  return new S3Error(400, 'MalformedXML', message);
}

/** The root element of a document. Throws MalformedXML. */
export function rootOf(document: Buffer): XmlElement {
  try {
    // S3 sends white space before the declaration while it completes an upload.
    const { root } = parseXml(document.toString('utf8').trimStart());
    if (root !== null) return root;
  } catch (error) {
    throw malformedXml((error as Error).message.split('\n', 1)[0] ?? '');
  }
  throw malformedXml('it is empty');
}

/** The child elements, or those of one name. */
export function childrenOf(parent: XmlElement, name?: string): readonly XmlElement[] {
  return parent.children.filter(
    (child): child is XmlElement =>
      child instanceof XmlElement && (name === undefined || child.name === name),
  );
}

export function readChildText(parent: XmlElement, name: string): string | undefined {
  return childrenOf(parent, name)[0]?.text;
}

/** An element for each field. */
export function elements(fields: Readonly<Record<string, string>>): string {
  return Object.entries(fields)
    .map(([name, text]) => `<${name}>${escapeXml(text)}</${name}>`)
    .join('');
}
