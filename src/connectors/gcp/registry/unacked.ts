import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { ByteWriter } from '../../../base/bytes.ts';
import { ProtobufReader } from '../../../base/protobuf/reader.ts';

/** Characters of one part of an encoded list; a registry value holds 1 MiB. */
const PART_CHARS = 700_000;
/** Limits the size of an inflated list. The connector never writes a larger one. */
const RUNS_BYTES_MAX = 1024 * 1024 * 1024;

/**
 * Encodes runs of sequences as parts of base64 text. `runs` holds ascending pairs of first sequence
 * and length. Each run is written as two varints, the gap since the previous run and the length,
 * and the result is deflated.
 */
export function encodeRuns(runs: readonly number[]): readonly string[] {
  const writer = new ByteWriter();
  let end = 0;
  for (let i = 0; i < runs.length; i += 2) {
    const first = runs[i] ?? 0;
    const length = runs[i + 1] ?? 0;
    writer.varint(first - end);
    writer.varint(length);
    end = first + length;
  }
  return inParts(deflateRawSync(writer.buffer.subarray(0, writer.length)).toString('base64'));
}

/** Cuts ASCII text into parts that fit into registry values. */
export function inParts(text: string): readonly string[] {
  const parts: string[] = [];
  for (let from = 0; from < text.length; from += PART_CHARS) {
    parts.push(text.slice(from, from + PART_CHARS));
  }
  return parts;
}

/** The inverse of `encodeRuns`, given its joined parts. */
export function decodeRuns(text: string): readonly number[] {
  const bytes = inflateRawSync(Buffer.from(text, 'base64'), { maxOutputLength: RUNS_BYTES_MAX });
  const reader = new ProtobufReader(bytes);
  const runs: number[] = [];
  let end = 0;
  while (reader.at < reader.end) {
    const first = end + reader.int64();
    const length = reader.int64();
    runs.push(first, length);
    end = first + length;
  }
  return runs;
}

/** Whether a sequence is in one of the runs. Fastest when asked in ascending order. */
export function runsHave(runs: readonly number[]): (sequence: number) => boolean {
  let at = 0;
  let previous = 0;
  return (sequence) => {
    if (sequence < previous) at = 0;
    previous = sequence;
    while (at < runs.length && sequence >= (runs[at] ?? 0) + (runs[at + 1] ?? 0)) at += 2;
    return at < runs.length && sequence >= (runs[at] ?? 0);
  };
}
