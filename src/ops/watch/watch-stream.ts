import { realTime, type Clock, type Timer } from '../../base/clock.ts';
import { within } from '../../base/within.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import { AccessDenied } from '../../core/access/resource.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Json } from '../api/responses/json.ts';
import { Revocations } from './revocations.ts';
import { WATCH_LIMITS, type WatchAnswer, type WatchQuestion, type WatchRequest } from './types.ts';
import type { Watches } from './watches.ts';

type Line = Json<'WatchLine'>;

/** The connection to a watcher. */
export interface WatchOutput {
  isFull(): boolean;
  onDrain(listener: () => void): void;
  /** Shows that an idle watch is still open. */
  beat(): void;
  write(lines: readonly Line[]): void;
  end(reason: BrokerError): void;
}

/** One watcher's response. It reads each node's buffer only as fast as the watcher reads, so that it keeps no buffer of its own. */
export class WatchStream {
  readonly #watches: Watches;
  readonly #request: WatchRequest;
  readonly #client: Client;
  readonly #clock: Clock;
  /** The nodes that are being read. */
  readonly #followed = new Set<string>();
  /** The nodes that the watcher was warned of. */
  readonly #failing = new Set<string>();
  readonly #pauses = new Set<() => void>();
  /** Undefined until `begin`. */
  #output: WatchOutput | undefined;
  #timer: Timer | undefined;
  #revocations: Revocations | undefined;
  #unwatchRules: (() => void) | undefined;
  #haveRulesChanged = false;
  #isOver = false;

  constructor(watches: Watches, request: WatchRequest, client: Client) {
    this.#watches = watches;
    this.#request = request;
    this.#client = client;
    this.#clock = realTime(watches.parts.clock);
  }

  /** Starts the watch on all nodes, and returns warnings about the others. Rejects if this node refuses it. Then call `begin`. */
  async start(): Promise<readonly string[]> {
    const { self } = this.#watches;
    await this.#ask(self, 'keep');
    const others = this.#watches.nodes().filter((node) => node !== self);
    const warnings = others.map((node) =>
      this.#ask(node, 'keep').then(
        () => [],
        (error: unknown) => this.#noteFailure(node, error),
      ),
    );
    return (await Promise.all(warnings)).flat();
  }

  begin(output: WatchOutput, warnings: readonly string[]): void {
    this.#output = output;
    output.onDrain(() => this.#resume());
    const { parts } = this.#watches;
    this.#revocations = new Revocations(this.#request.pattern, this.#client, parts, warnings);
    this.#unwatchRules = parts.gate.watch?.(() => (this.#haveRulesChanged = true));
    this.#write([{ watching: this.#request.pattern }, ...warnings.map((warning) => ({ warning }))]);
    this.#tick();
  }

  end(reason: BrokerError): void {
    if (this.#isOver) return;
    this.leave();
    this.#output?.end(reason);
  }

  leave(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer?.cancel();
    this.#unwatchRules?.();
    this.#resume();
    for (const node of this.#watches.nodes()) this.#endOn(node);
  }

  /** Picks up new nodes and changed rights, and sends a heartbeat. */
  #tick(): void {
    if (this.#haveRulesChanged) void this.#checkRights();
    for (const node of this.#watches.nodes()) if (!this.#followed.has(node)) void this.#follow(node);
    if (!this.#isFull()) this.#output?.beat();
    this.#timer = this.#clock.after(WATCH_LIMITS.pollMs, () => this.#tick());
  }

  async #checkRights(): Promise<void> {
    this.#haveRulesChanged = false;
    try {
      const warnings = (await this.#revocations?.check()) ?? [];
      this.#write(warnings.map((warning) => ({ warning })));
    } catch (caught) {
      // Any other failure is an outage, during which each message is still checked.
      if (caught instanceof AccessDenied) this.end(caught);
      else this.#haveRulesChanged = true;
    }
  }

  async #follow(node: string): Promise<void> {
    this.#followed.add(node);
    let next = 0;
    while (!this.#isOver && this.#watches.nodes().includes(node)) {
      if (this.#isFull() && !(await this.#pause())) break;
      try {
        const answer = await this.#ask(node, this.#isFull() ? 'keep' : 'read');
        this.#failing.delete(node);
        if (answer.isNew)
          this.#write([
            { warning: `Node ${node} is watched from now on. Its earlier messages may be missing.` },
          ]);
        next = answer.isNew ? 0 : this.#show(answer, next);
      } catch (error) {
        this.#write(this.#noteFailure(node, error).map((warning) => ({ warning })));
        await this.#pause();
      }
    }
    if (!this.#failing.delete(node))
      this.#write([{ warning: `Node ${node} has left the cluster. Its last messages may be missing.` }]);
    this.#followed.delete(node);
    // The last question may have started the watch again.
    this.#endOn(node);
  }

  /** Returns the number of the node's next message. */
  #show(answer: WatchAnswer, expected: number): number {
    const lines: Line[] = [];
    let next = expected;
    for (const { number, message } of answer.messages) {
      if (number > next) lines.push({ missed: number - next });
      next = number + 1;
      // The right may have been revoked while the message waited.
      const channel = message.channel as ChannelName;
      const requirement = { kind: message.resourceKind, access: 'read', channel } as const;
      if (!this.#client.may(requirement)) continue;
      this.#revocations?.noteShown(requirement);
      lines.push(message);
    }
    if (answer.next > next) lines.push({ missed: answer.next - next });
    this.#write([...lines, ...answer.warnings.map((warning) => ({ warning }))]);
    return Math.max(next, answer.next);
  }

  /** Returns a warning for the first of a series of failures. */
  #noteFailure(node: string, error: unknown): readonly string[] {
    if (this.#failing.has(node)) return [];
    this.#failing.add(node);
    return [
      `The messages of node ${node} are not shown until it answers: ${BrokerError.from(error).message}`,
    ];
  }

  /** Waits briefly, or until the watcher has caught up. Returns whether the watch goes on. */
  async #pause(): Promise<boolean> {
    let resume = (): void => undefined;
    const resumed = new Promise<void>((resolve) => (resume = resolve));
    this.#pauses.add(resume);
    await within(this.#clock, WATCH_LIMITS.pollMs, resumed);
    this.#pauses.delete(resume);
    return !this.#isOver;
  }

  #resume(): void {
    for (const resume of this.#pauses) resume();
  }

  #write(lines: readonly Line[]): void {
    if (this.#isOver || lines.length === 0) return;
    this.#output?.write(lines);
  }

  #isFull(): boolean {
    return this.#output?.isFull() === true;
  }

  /** A node that does not get this ends the watch by itself. */
  #endOn(node: string): void {
    this.#ask(node, 'end').catch(() => undefined);
  }

  #ask(node: string, action: WatchQuestion['do']): Promise<WatchAnswer> {
    return this.#watches.ask(node, { ...this.#request, do: action });
  }
}
