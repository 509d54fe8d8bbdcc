import type { Forgotten } from '../store.ts';
import type { Tracer } from '../tracer.ts';
import { forgottenBy, type Gaps } from '../traces.ts';
import { warningsOf } from '../warnings.ts';
import type { SearchAnswer } from './question.ts';

const NO_CONTENT =
  'The trace does not keep bodies and attributes, so new messages are found only by their ids. ' +
  "Turn that on in the console's trace settings or with `polymq trace --enable --content`, or start with TRACE_CONTENT=true.";

/** Collects the reasons why a search may have missed messages. */
export class SearchGaps {
  forgotten: Forgotten | undefined;
  /** More messages may have a problem than were examined. */
  hasUnexamined = false;
  hasCutJourneys = false;
  hasUnknownWaits = false;
  hasResults = false;
  #unreachableNodes = 0;
  #unreadUntil: number | undefined;
  #withoutContent = 0;
  #cut = 0;
  #undecoded = 0;
  #whyUndecoded: string | undefined;
  #refusedUnread = 0;

  note(answers: readonly SearchAnswer[], { unreachableNodes }: Gaps): void {
    this.forgotten = forgottenBy(answers) ?? this.forgotten;
    this.#unreachableNodes = Math.max(this.#unreachableNodes, unreachableNodes);
    for (const {
      unreadUntil,
      withoutContent = 0,
      cut = 0,
      refusedUnread = 0,
      undecoded = 0,
      whyUndecoded,
    } of answers) {
      if (unreadUntil !== undefined) this.#unreadUntil = Math.max(unreadUntil, this.#unreadUntil ?? 0);
      this.#withoutContent += withoutContent;
      this.#cut += cut;
      this.#undecoded += undecoded;
      if (undecoded > 0) this.#whyUndecoded ??= whyUndecoded;
      this.#refusedUnread += refusedUnread;
    }
  }

  /** `needsContent`: the search has conditions on the messages. */
  warnings({ rule, store }: Tracer, needsContent: boolean): readonly string[] {
    const gaps = { unreachableNodes: this.#unreachableNodes };
    // Any untraced or forgotten message might have matched, so the warnings are those of an empty trace.
    const warnings = [
      ...warningsOf({ events: [], truncated: false, forgotten: this.forgotten, ...gaps }, rule),
    ];
    if (needsContent && !store.keepsContent) warnings.push(NO_CONTENT);
    else if (this.#withoutContent > 0)
      warnings.push(
        `The content of ${messages(this.#withoutContent)} was not kept, and could not be searched.`,
      );
    if (this.#cut > 0)
      warnings.push(
        `Only a part of ${messages(this.#cut)} was searched, because of the body's size. ` +
          'The trace keeps a body whole up to an eighth of TRACE_MEMORY_MAX_BYTES, and decoding has limits of its own.',
      );
    if (this.#undecoded > 0)
      warnings.push(
        `Only the raw bytes of ${messages(this.#undecoded)} were searched. ${this.#whyUndecoded ?? ''}`,
      );
    // One oversize send would otherwise put a warning on every later search.
    if (this.#refusedUnread > 0 && !this.hasResults && store.keepsContent)
      warnings.push(
        `The trace has only the beginning, or nothing, of ${messages(this.#refusedUnread)} that ${this.#refusedUnread === 1 ? 'was' : 'were'} refused. ` +
          'Look for refused messages among the problems.',
      );
    if (this.#unreadUntil !== undefined)
      warnings.push(
        `The search reached its limit of time or events, and has not read the events up to ${new Date(this.#unreadUntil).toISOString()}. ` +
          'Name a channel to read less.',
      );
    if (this.hasUnexamined)
      warnings.push(
        'Too many messages may have a problem to examine them all. Name a channel to examine fewer.',
      );
    if (this.hasCutJourneys)
      warnings.push(
        'One id has more events than a trace can hold, so an outcome may be wrong, and older messages with that id may be missing.',
      );
    if (this.hasUnknownWaits)
      warnings.push('The broker could not tell why some messages wait, so stuck ones may be missing.');
    return warnings;
  }
}

function messages(count: number): string {
  return count === 1 ? '1 message' : `${count} messages`;
}
