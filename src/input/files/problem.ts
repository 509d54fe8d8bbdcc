/** A position inside a value: map keys and list indexes. */
export type Path = readonly (string | number)[];

/** Something that is wrong with one part of a value. The text never contains a secret. */
export interface Problem {
  readonly path: Path;
  /** Continues the sentence that the name of the position begins: `must be true or false`. */
  readonly text: string;
  /** The value can still be used. */
  readonly isWarning?: boolean;
}

/** A file cannot be understood. The message gives the cause and the fix, and never quotes the file's content. */
export class ContentError extends Error {
  /** Counted from 1; undefined when the problem concerns the whole file. */
  readonly line: number | undefined;

  constructor(message: string, line?: number) {
    super(message);
    this.name = 'ContentError';
    this.line = line;
  }

  /** The message with the file and the line in front: `polymq.yaml:3: …`. */
  inFile(file: string): string {
    return `${fileAndLine(file, this.line)}: ${this.message}`;
  }
}

export function fileAndLine(file: string, line: number | undefined): string {
  return line === undefined ? file : `${file}:${line}`;
}

/** The line, counted from 1, that contains the character at `offset`. */
export function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at >= 0 && at < offset; at = text.indexOf('\n', at + 1)) line++;
  return line;
}

/** `[1].attributes` */
export function textOfPath(path: Path): string {
  return path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`)).join('');
}

/**
 * Explains a syntax error near `line` that was caused by copying text from a web page or a chat. Such characters are hard to
 * see, and parsers report them as something else.
 */
export function pastingError(text: string, line: number): ContentError | undefined {
  const fence = text.search(/^```/m);
  if (fence >= 0)
    return new ContentError('the line is a Markdown code fence (```). Remove it', lineAt(text, fence));
  const space = text.search(/(^ *|[:-])\u00a0/m);
  if (space < 0 || Math.abs(lineAt(text, space) - line) > 1) return undefined;
  return new ContentError(
    'the line has no-break spaces. Replace them with ordinary spaces',
    lineAt(text, space),
  );
}
