import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { Attachment } from './attachment.ts';
import { Ask } from './protocol.ts';
import type { ServedPartition } from './served-partition.ts';
import { readValue, writeValue, type NamesOut } from './values.ts';

/**
 * Declares both sides of a call between nodes whose request is a plain value. The answer is a plain value too, unless the
 * call has `write` and `read`.
 */
export interface RemoteCall<
  Args extends readonly unknown[] = readonly unknown[],
  Plain = unknown,
  Result = unknown,
> {
  readonly kind: number;
  toPlain(...args: Args): Plain;
  /** `signalOf` gives the signal that fires when the caller cancels a wait. */
  run(leader: ServedPartition, request: Plain, signalOf: () => AbortSignal): Promise<Result>;
  write?(w: ByteWriter, result: NoInfer<Result>, names: NamesOut, leader: ServedPartition): void;
  read?(r: ByteReader, attachment: Attachment, args: NoInfer<Args>): NoInfer<Result> | Promise<never>;
}

export async function ask<Args extends readonly unknown[], Plain, Result>(
  attachment: Attachment,
  call: RemoteCall<Args, Plain, Result>,
  ...args: Args
): Promise<Result> {
  const request = call.toPlain(...args);
  const read = (r: ByteReader): Result | Promise<never> =>
    call.read === undefined ? (readValue(r) as Result) : call.read(r, attachment, args);
  return await attachment.call(call.kind, (w) => writeValue(w, request), read);
}

/** Starts a call that waits. An abort resolves it at once, so that the caller does not wait for an unresponsive leader. */
export function untilAborted<T>(
  attachment: Attachment,
  signal: AbortSignal | undefined,
  start: () => Promise<T>,
  undo?: (late: T) => Promise<void> | undefined,
): Promise<T | undefined> {
  if (signal?.aborted === true) return Promise.resolve(undefined);
  const answer = start();
  const id = attachment.lastId;
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      attachment.tell(Ask.abort, id);
      resolve(undefined);
    };
    signal?.addEventListener('abort', abort);
    void answer
      .then((value) => (signal?.aborted === true ? undo?.(value) : resolve(value)))
      .catch(reject)
      .finally(() => signal?.removeEventListener('abort', abort));
  });
}
