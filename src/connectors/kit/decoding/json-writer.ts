import type { DecodedStep, DecodingProblem } from './body-decoder.ts';

/** Most values that are read from one body. They take about 20 ms. */
const VALUES_MAX = 50_000;
/** Levels of objects and arrays. */
const DEPTH_MAX = 64;
/** The encoded data, and the copies that are made of its parts. */
const DATA_BYTES_MAX = 16 * 2 ** 20;

/** Ends the writing at a limit. The message completes "it has …". */
class LimitReached extends Error {}

/** `exact` is the standard form, with what else it takes to encode the same value again. */
type Form = 'plain' | 'standard' | 'exact';

/** Writes the JSON of a decoded body piece by piece, so that a limit stops the work and leaves the beginning. */
export class JsonWriter {
  /** See `DecodedStep.recordType`. */
  recordType: string | undefined;
  readonly #bytesMax: number;
  readonly #form: Form;
  #hasStandardForm = false;
  #hasExactForm = false;
  #dataBytes = 0;
  #text = '';
  #bytes = 0;
  #values = 0;
  #depth = 0;
  #needsComma = false;

  private constructor(bytesMax: number, form: Form) {
    this.#form = form;
    this.#bytesMax = bytesMax;
  }

  /** Runs `write` until it ends or reaches a limit. Its own errors are passed on. */
  static step(encoding: string, bytesMax: number, write: (json: JsonWriter) => void): DecodedStep {
    const json = new JsonWriter(bytesMax, 'plain');
    const step = json.#run(encoding, write);
    if (!json.#hasExactForm) return step;
    const inForm = (form: Form) => (): DecodedStep | DecodingProblem => {
      try {
        return new JsonWriter(bytesMax, form).#run(encoding, write);
      } catch (error) {
        return { problem: `The data has no standard JSON: ${(error as Error).message}.` };
      }
    };
    return {
      ...step,
      exact: inForm('exact'),
      ...(json.#hasStandardForm && { standard: inForm('standard') }),
    };
  }

  #run(encoding: string, write: (json: JsonWriter) => void): DecodedStep {
    let cutReason: string | undefined;
    try {
      write(this);
    } catch (error) {
      if (!(error instanceof LimitReached)) throw error;
      cutReason = `The decoded body is cut, because it has ${error.message}.`;
    }
    const body = Buffer.from(this.#text).subarray(0, this.#bytesMax);
    this.#text = '';
    return { encoding, body, isFinal: true, cutReason, recordType: this.recordType };
  }

  /** Call it at a value whose standard JSON is not the default form. It says which one to write. */
  choosesStandard(): boolean {
    this.#hasStandardForm = this.#hasExactForm = true;
    return this.#form !== 'plain';
  }

  /** Call it at a value that its default form does not identify. It says whether to write the form that does. */
  choosesExact(): boolean {
    this.#hasExactForm = true;
    return this.#form === 'exact';
  }

  /** Counts data before it is read or copied. */
  countData(bytes: number): void {
    if ((this.#dataBytes += bytes) > DATA_BYTES_MAX)
      throw new LimitReached(`more than ${DATA_BYTES_MAX} bytes of data`);
  }

  /** Counts work that writes nothing. */
  count(values = 1): void {
    if ((this.#values += values) > VALUES_MAX) throw new LimitReached(`more than ${VALUES_MAX} values`);
  }

  /** Writes a bigint with all its digits, and a number that JSON does not have as text. */
  scalar(value: string | number | bigint | boolean | null): void {
    if (typeof value === 'string') this.literal(JSON.stringify(value.slice(0, this.#bytesMax)));
    else if (typeof value === 'number' && !Number.isFinite(value)) this.literal(`"${value}"`);
    else this.literal(String(value));
  }

  /** Writes a value that is JSON already. */
  literal(json: string): void {
    this.count();
    this.#append(json, true);
  }

  key(name: string): void {
    this.#append(`${JSON.stringify(name.slice(0, this.#bytesMax))}:`, false);
  }

  object(writeMembers: () => void): void {
    this.#container('{', '}', writeMembers);
  }

  array(writeItems: () => void): void {
    this.#container('[', ']', writeItems);
  }

  #container(open: string, close: string, writeContent: () => void): void {
    this.count();
    if (++this.#depth > DEPTH_MAX) throw new LimitReached(`more than ${DEPTH_MAX} levels`);
    this.#append(open, false);
    writeContent();
    this.#needsComma = false;
    this.#append(close, true);
    this.#depth--;
  }

  #append(piece: string, endsValue: boolean): void {
    const text = this.#needsComma ? `,${piece}` : piece;
    this.#text += text.length > this.#bytesMax ? text.slice(0, this.#bytesMax) : text;
    this.#needsComma = endsValue;
    if ((this.#bytes += Buffer.byteLength(text)) > this.#bytesMax)
      throw new LimitReached(`more than ${this.#bytesMax} bytes`);
  }
}

/** The shortest decimal number that is the same 32-bit float: 19.9 instead of 19.899999618530273. */
export function shortestFloat(value: number): number {
  for (let digits = 6; digits < 9; digits++) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return short;
  }
  return value;
}
