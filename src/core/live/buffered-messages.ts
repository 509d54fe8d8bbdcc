import type { Holding, MemoryAccount, StoredState } from '../../base/memory/account.ts';
import { HELD_MESSAGE_BYTES } from '../../base/memory/holder.ts';
import type { LiveMessage } from './types.ts';

/** Charges the buffers of all subscribers to the memory account. A message that waits in several counts once. */
export class BufferedMessages implements StoredState {
  memoryBytes = 0;
  readonly #account: MemoryAccount;
  readonly #buffers = new Map<LiveMessage, number>();

  constructor(account: MemoryAccount) {
    this.#account = account;
  }

  holdings(): Holding[] {
    return [{ kind: 'resource', name: 'Buffers of event subscribers', bytes: this.memoryBytes }];
  }

  /** Whether a subscriber whose buffer has so many messages and body bytes may get another. */
  hasRoom(consumer: string | undefined, messages: number, bodyBytes: number): boolean {
    const name = `Buffer of event subscriber '${consumer ?? ''}'`;
    return this.#account.mayGrow({
      kind: 'resource',
      name,
      bytes: bodyBytes + messages * HELD_MESSAGE_BYTES,
    });
  }

  add(message: LiveMessage): void {
    const buffers = this.#buffers.get(message) ?? 0;
    if (this.#buffers.size === 0) this.#account.stored.add(this);
    if (buffers === 0) this.memoryBytes += message.body.byteLength + HELD_MESSAGE_BYTES;
    this.#buffers.set(message, buffers + 1);
  }

  remove(message: LiveMessage): void {
    const others = (this.#buffers.get(message) ?? 1) - 1;
    if (others > 0) {
      this.#buffers.set(message, others);
      return;
    }
    this.#buffers.delete(message);
    this.memoryBytes -= message.body.byteLength + HELD_MESSAGE_BYTES;
    if (this.#buffers.size === 0) this.#account.stored.delete(this);
  }
}
