// The terms of the reconciler, which makes a broker's resources what files declare (ADR-0102).
import type { DeclaredLists, DeclaredResources } from '../../connectors/kit/declared/declared-kinds.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Gatekeeper } from '../../core/access/gatekeeper.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ErrorKind } from '../../core/errors.ts';
import type { Json } from '../api/responses/json.ts';
import type { StandingCode } from '../problems/codes.ts';
import type { NodeVersions, VersionedFile } from './versions.ts';

/** The name of the source that the variables, the flags and a program's options make up. No file has it. */
export const ENVIRONMENT = '(environment)';

/** What the lists of an imported file do not tell. */
export interface ImportGaps {
  /** The resources that the file only refers to, each as the last word of its kind and its name: `queue orders`. They are implied. */
  readonly needs: readonly string[];
  /** The import has skipped something, so a resource that is not in the lists may still be in the file. */
  readonly isIncomplete: boolean;
}

/** What one file declares. The broker remembers its resources under its name. */
export interface DeclarationFile {
  readonly name: string;
  /** Its absolute path where it was read. It tells two files of one name apart. Absent if the user has chosen the name. */
  readonly path?: string | undefined;
  readonly lists: DeclaredLists;
  readonly gaps?: ImportGaps | undefined;
}

/** The kinds of one connector, the aliases or the routes. */
export interface KindGroup {
  readonly name: string;
  /** The keys of the settings whose lists declare its resources. */
  readonly keys: readonly string[];
  load(): Promise<DeclaredResources>;
}

/** A broker whose resources are reconciled: the real one, or a scratch copy of its definitions. */
export interface Target {
  readonly broker: Broker;
  readonly gate: Gatekeeper;
  /** In the order in which their resources are created. A connector that is not enabled has none. */
  readonly groups: readonly KindGroup[];
  openResources(): Promise<ResourceManager>;
}

/** The broker of the node that leads the controller. */
export interface LedBroker {
  readonly live: Target;
  /** Calls `use` with a copy of its definitions, which has no messages, opens no port and is thrown away afterwards. */
  withScratch<T>(use: (scratch: Target) => Promise<T>): Promise<T>;
  /** A start that fails leaves nothing behind, as with a store in memory. */
  readonly isDisposable: boolean;
  /** False if it is itself a copy of another broker's definitions. */
  readonly hasMessages: boolean;
}

/** What is done to one resource, or is left undone. */
export type Step = Json<'DeclarationStep'>;

/** A declaration that cannot be applied. */
export interface Refusal {
  readonly file: string;
  readonly place: string;
  readonly kind: ErrorKind;
  readonly reason: string;
  /** It was applied before as it is now, so the cause is a change that a client has made. */
  readonly isUnchanged: boolean;
}

/** What a run has done or, on a scratch broker, would do. */
export interface Outcome {
  readonly steps: readonly Step[];
  /** The removals and replacements that have to wait, each with its reason. */
  readonly waiting: readonly Step[];
  readonly refusals: readonly Refusal[];
  /** The resources that were as declared already, and that no file had declared. */
  readonly adopted: number;
}

export const NO_OUTCOME: Outcome = { steps: [], waiting: [], refusals: [], adopted: 0 };

export const NOTHING_APPLIED = { ...NO_OUTCOME, isApplied: true, stopping: [] } as const;

export type Progress = NonNullable<Json<'DeclarationRun'>['progress']>;

/** The files of one node's configuration. */
export interface NodeConfiguration extends NodeVersions {
  readonly versions: readonly VersionedFile[];
}

/** A declaration of the leader's configuration that is not in force. */
export interface Skipped {
  readonly place: string;
  readonly reason: string;
}

/** The pause before what could not be applied is tried again. It doubles each time. */
export const RETRY_MS = { first: 1_000, max: 30_000 } as const;

/** Where a declaration is written, with its file. */
export function placeOf({ file, place }: Pick<Refusal, 'file' | 'place'>): string {
  return [file === ENVIRONMENT ? '' : file, place].filter(Boolean).join(': ');
}

export function describeRefusal(refusal: Pick<Refusal, 'file' | 'place' | 'reason'>): string {
  return `${placeOf(refusal)}: ${refusal.reason}`;
}

const SUMMARIZED_MAX = 10;

/** The first few refusals, in one line. */
export function summarize(refusals: readonly Refusal[]): string {
  const more = refusals.length - SUMMARIZED_MAX;
  const first = refusals.slice(0, SUMMARIZED_MAX).map(describeRefusal);
  return [...first, ...(more > 0 ? [`and ${more} more`] : [])].join('; ');
}

/** A way in which the broker is not as its files declare. */
export interface Difference {
  readonly code: StandingCode;
  readonly message: string;
  /** Absent for one that concerns a whole file. It has no id if it is gone. */
  readonly resource?: {
    readonly kind: string;
    readonly id?: string;
    readonly type: string;
    readonly name: string;
  };
}
