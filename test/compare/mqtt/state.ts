/* What the clients have asked for. It follows from the steps alone, and predicts no delivery. */
import type { Connect, Disconnect, Duration, Filter, Step, Will } from './steps.ts';

export class ClientState {
  connection: Connect | undefined;
  /** By filter. Undefined without a session. */
  subscriptions: Map<string, Filter> | undefined;
  /** The will of the connection, or one that waits for its delay. */
  will: Will | undefined;
  isHolding = false;
  /** The number of QoS 2 messages without a PUBREL. */
  unreleased = 0;

  /** The Session Expiry Interval that a step leaves the session with. */
  expiryAfter(step?: Disconnect): Duration | 'none' {
    const { version, clean, expiry } = this.connection!;
    if (version === 4) return clean ? 'none' : 'long';
    return expiry === undefined ? 'none' : ((step?.how && step.expiry) ?? expiry);
  }

  /** The will that is still due after a disconnection. */
  willAfter({ how }: Disconnect): Will | undefined {
    return how === undefined || (how === 'with-will' && this.connection?.version === 5)
      ? this.will
      : undefined;
  }

  /** Whether the step can be taken. The others are skipped. */
  allows(step: Step): boolean {
    return this.connection !== undefined || ['connect', 'hold', 'flow'].includes(step.do);
  }

  /** Whether the step ends the session that the client has. */
  endsSession(step: Step): boolean {
    if (this.subscriptions === undefined || !this.allows(step)) return false;
    if (step.do === 'disconnect') return this.expiryAfter(step) !== 'long';
    if (step.do !== 'connect') return false;
    return step.clean === true || (this.connection !== undefined && this.expiryAfter() === 'none');
  }

  apply(step: Step): void {
    if (!this.allows(step)) return;
    const endsSession = this.endsSession(step);
    if (endsSession) {
      this.subscriptions = undefined;
      this.unreleased = 0;
    }
    if (step.do === 'connect') {
      this.connection = step;
      this.subscriptions ??= new Map();
      this.will = step.will;
    } else if (step.do === 'disconnect') {
      const will = this.willAfter(step);
      this.will = will?.delay === 'long' && !endsSession ? will : undefined;
      this.connection = undefined;
    } else if (step.do === 'subscribe')
      for (const one of step.filters) this.subscriptions!.set(one.filter, one);
    else if (step.do === 'unsubscribe') for (const one of step.filters) this.subscriptions!.delete(one);
    else if (step.do === 'hold' || step.do === 'flow') this.isHolding = step.do === 'hold';
    else if (step.do === 'begin') this.unreleased++;
    else if (step.do === 'release') this.unreleased = 0;
  }
}

export class State {
  readonly clients = new Map<string, ClientState>();

  static after(steps: readonly Step[]): State {
    const state = new State();
    for (const step of steps) state.of(step.client).apply(step);
    return state;
  }

  of(client: string): ClientState {
    if (!this.clients.has(client)) this.clients.set(client, new ClientState());
    return this.clients.get(client)!;
  }
}
