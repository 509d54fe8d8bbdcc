import type { ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import type { EventDetails, MessageEvent } from '../ports/observer.ts';
import { idIn, placeOf, resourceNamed } from '../queue/reports/reporting.ts';

/** A message that a fault applies to, or only its channel. */
export interface FaultSubject {
  readonly resource: ChannelName;
  /** Absent: there is no message, or it has no id yet. */
  readonly messageId?: string | undefined;
  readonly resourceKind?: MessageEvent['resourceKind'];
  readonly queueSlot?: number | undefined;
  readonly content?: MessageEvent['content'];
}

/** Puts faults into the trace. */
export class FaultReports {
  readonly #core: CoreContext;

  constructor(core: CoreContext) {
    this.#core = core;
  }

  /** The message in a slot. */
  subjectOf(slot: number): FaultSubject {
    const queue = this.#core.queues.queueOf(slot);
    const place = placeOf(this.#core, queue);
    return { resource: queue.name, messageId: place && idIn(this.#core, place, slot), queueSlot: slot };
  }

  report(
    { resource, messageId = '', resourceKind, queueSlot, content }: FaultSubject,
    reason: string,
    details?: EventDetails & { readonly event?: 'acked' | 'nacked' },
  ): void {
    const core = this.#core;
    const subject = { resource: resourceNamed(core, resource), messageId, resourceKind, queueSlot, content };
    core.events.report({ event: 'fault', at: core.clock.now(), ...subject, reason, ...details });
  }
}
