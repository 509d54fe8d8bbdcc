import type { PublishMethod } from '../wire/command-reader.ts';
import type { Method } from '../wire/methods.ts';

/** One decoded command of a channel. */
export type Command =
  | { readonly kind: 'method'; readonly method: Method }
  | {
      readonly kind: 'publish';
      readonly publish: PublishMethod;
      readonly properties: Buffer;
      readonly body: Buffer;
    }
  | {
      readonly kind: 'oversize';
      readonly publish: PublishMethod;
      readonly size: number;
      readonly properties: Buffer;
      /** Only its beginning. */
      readonly body: Buffer;
    };

/** The bytes that each waiting command is assumed to take, in addition to its body. */
const COMMAND_BYTES = 256;

/** Commands of one channel that wait until the one before them is done. */
export class CommandQueue {
  /** True while an asynchronous command is running. */
  busy = false;
  readonly #waiting: Command[] = [];
  bytes = 0;

  get length(): number {
    return this.#waiting.length;
  }

  push(command: Command): void {
    this.#waiting.push(command);
    this.bytes += sizeOf(command);
  }

  /** Removes and returns the next command, unless one is running. */
  next(): Command | undefined {
    if (this.busy) return undefined;
    const command = this.#waiting.shift();
    if (command !== undefined) this.bytes -= sizeOf(command);
    return command;
  }

  /** Returns the commands that will not run. */
  clear(): readonly Command[] {
    this.bytes = 0;
    return this.#waiting.splice(0);
  }
}

function sizeOf(command: Command): number {
  return COMMAND_BYTES + (command.kind === 'method' ? 0 : command.body.length);
}
