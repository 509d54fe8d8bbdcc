import type { Command } from 'commander';
import * as v from 'valibot';
import type { Timer } from '../../../base/clock.ts';
import { addApi, ApiClient, inPath } from '../client/api-client.ts';
import { CALL_MESSAGES_MAX, CALL_WAIT_MS, message, seconds, whole } from './message-commands.ts';
import { CommandFailure, EXIT, printBody, synced, written, type Terminal } from '../terminal/output.ts';
import { countOf } from '../terminal/table.ts';
import { warnOfNamesakes } from '../broker/warnings.ts';

/** If the command is killed, the messages that it holds return to their queue after this time. */
const LEASE_MS = 30_000;
const RENEW_EVERY_MS = LEASE_MS / 3;

const leased = v.looseObject({ ...message.entries, receipt: v.string() });
const leasedMessages = v.object({ messages: v.array(leased) });
const settled = v.object({ refused: v.array(v.string()) });

type Leased = v.InferOutput<typeof leased>;

interface Options {
  readonly max: number;
  readonly wait: number;
  readonly json?: boolean;
}

/** `polymq receive <queue>`. */
export function receiveCommand(program: Command, terminal: Terminal): void {
  const command = addApi(program.command('receive <queue>'), terminal)
    .description(
      `print the bodies of messages and remove them from their queue (exit code ${EXIT.empty} if there are none)`,
    )
    .option('-n, --max <count>', 'maximum number of messages', whole, 1)
    .option('-w, --wait <seconds>', 'how long to wait for the first message', seconds, 0)
    .option('--json', 'print each message with all its fields, as one JSON object per line')
    .action(async (queue: string) => {
      const api = new ApiClient(command);
      await warnOfNamesakes(api, terminal, queue);
      await new Receiver(api, terminal, queue, command.opts<Options>()).run();
    });
}

/** Leases messages, and acknowledges each only after its output was written and synced. */
class Receiver {
  readonly #api: ApiClient;
  readonly #terminal: Terminal;
  readonly #path: string;
  readonly #options: Options;
  readonly #interrupted: AbortSignal | undefined;
  /** The receipts of the messages that are not settled yet, in the queue's order. */
  #held: string[] = [];
  #renewal: Timer | undefined;

  constructor(api: ApiClient, terminal: Terminal, queue: string, options: Options) {
    this.#api = api;
    this.#terminal = terminal;
    this.#path = `queues/${inPath(queue)}`;
    this.#options = options;
    this.#interrupted = terminal.interruption?.();
  }

  async run(): Promise<void> {
    const { max, wait } = this.#options;
    let got = 0;
    let waitLeftMs = wait * 1000;
    while (got < max) {
      const waitMs = got > 0 ? 0 : Math.ceil(Math.min(waitLeftMs, CALL_WAIT_MS));
      waitLeftMs -= waitMs;
      const messages = await this.#lease(Math.min(max - got, CALL_MESSAGES_MAX), waitMs);
      await this.#print(messages);
      got += messages.length;
      if (messages.length === 0 && (got > 0 || waitLeftMs <= 0)) break;
    }
    if (got === 0) throw new CommandFailure(EXIT.empty, []);
  }

  async #lease(max: number, waitMs: number): Promise<readonly Leased[]> {
    this.#throwIfInterrupted();
    // A request that does not wait is not broken off, so that its messages can be released at once.
    const signal = waitMs > 0 ? this.#interrupted : undefined;
    try {
      const asked = { max, waitMs, leaseMs: LEASE_MS };
      return (await this.#api.post(leasedMessages, `${this.#path}/receive`, asked, { waitMs, signal }))
        .messages;
    } catch (error) {
      this.#throwIfInterrupted();
      throw error;
    }
  }

  async #print(messages: readonly Leased[]): Promise<void> {
    const terminal = this.#terminal;
    this.#held = messages.map(({ receipt }) => receipt);
    this.#renewLater();
    let printed = 0;
    try {
      for (const { receipt: _receipt, ...one } of messages) {
        this.#throwIfInterrupted();
        if (this.#options.json === true) terminal.out(`${JSON.stringify(one)}\n`);
        else printBody(terminal, one.body);
        await written(terminal);
        printed++;
        if (terminal.outIsPipe !== true) continue;
        // A pipe takes data that its reader may never read. One message per round trip gives a reader such as `head` time to exit.
        printed = 0;
        await this.#acknowledge(1);
      }
    } finally {
      this.#renewal?.cancel();
      // The printed messages go first, because releasing a message can requeue others of its group.
      await this.#acknowledge(printed).finally(() => this.#settle('release', this.#held.splice(0)));
    }
  }

  async #acknowledge(count: number): Promise<void> {
    await synced(this.#terminal);
    const refused = await this.#settle('ack', this.#held.splice(0, count));
    if (refused > 0)
      throw new CommandFailure(EXIT.failed, [
        `Printed ${countOf(refused)} whose lease had ended, so the queue may deliver them again.`,
      ]);
  }

  /** A slow reader can block the output for any length of time. */
  #renewLater(): void {
    this.#renewal = this.#terminal.clock.after(RENEW_EVERY_MS, () => {
      this.#renewLater();
      // A lease that could not be renewed is reported when its acknowledgement is refused.
      this.#settle('extend', this.#held).catch(() => undefined);
    });
  }

  /** Returns the number of receipts that the broker refused. */
  async #settle(action: 'ack' | 'release' | 'extend', receipts: readonly string[]): Promise<number> {
    if (receipts.length === 0) return 0;
    const asked = { action, receipts, leaseMs: action === 'extend' ? LEASE_MS : undefined };
    return (await this.#api.post(settled, `${this.#path}/settle`, asked)).refused.length;
  }

  #throwIfInterrupted(): void {
    if (this.#interrupted?.aborted === true) throw new CommandFailure(EXIT.interrupted, []);
  }
}
