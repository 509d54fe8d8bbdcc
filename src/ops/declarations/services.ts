import type { Client } from '../../core/access/gatekeeper.ts';
import { json } from '../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../core/ports/services.ts';
import type { Json } from '../api/responses/json.ts';
import type { Caller } from '../resources/types.ts';
import type { EncodedLists } from './encoded-lists.ts';
import type { DeclarationFile, Difference, LedBroker } from './types.ts';
import type { NodeVersions, VersionedFile } from './versions.ts';

/** How long a node may take to answer, and to apply another's files. */
const TIMEOUTS_MS = { answer: 3_000, apply: 600_000 } as const;

/** A file whose lists have not been checked yet. */
export type Encoded<File extends DeclarationFile> = Omit<File, 'lists'> & { readonly lists: EncodedLists };

export interface RunRequest {
  readonly do: 'plan' | 'apply';
  readonly files: readonly Encoded<DeclarationFile>[];
  readonly prune: boolean;
}

export type RunCall = readonly [Caller, RunRequest | { readonly do: 'poll'; readonly id: string }];

/** What the admin API needs of declarations on the controller's leader. */
export interface DeclarationAdmin {
  /** Answers `polymq plan` and `apply`. */
  run(call: RunCall): Promise<Json<'DeclarationRun'>>;
  /** The broker with the way to its scratch copies. Throws `unavailable` unless this node leads the controller. */
  led(): LedBroker;
  /** The differences that the client may see, of resources with a matching name. A node that does not lead knows none. */
  differences(client: Client, hasText: (name: string) => boolean): Promise<readonly Difference[]>;
}

/** Begins `polymq plan` or `apply` on the controller's leader, or waits for its result. */
export const DECLARATION_RUNS = declareService<Call<RunCall, Json<'DeclarationRun'>>>({
  name: 'admin.declarations',
  since: '0.9.0',
  target: 'leader',
  request: json(),
  answer: json(),
});

/** `applied`: the node's files are those that run. `send`: the leader needs their contents. `later`: ask again. */
export type OfferAnswer = 'applied' | 'send' | 'later';

export interface Submitted extends NodeVersions {
  readonly versions: readonly Encoded<VersionedFile>[];
}

export type ConfigurationCall =
  | Call<{ readonly do: 'versions' }, (NodeVersions & { readonly leads: boolean }) | undefined>
  | Call<{ readonly do: 'offer'; readonly node: NodeVersions }, OfferAnswer | undefined>
  | Call<{ readonly do: 'submit'; readonly node: Submitted }, OfferAnswer | undefined>;

/** Tells which versions of its files a node has, and brings a node's files to the controller's leader. */
export const CONFIGURATIONS = declareService<ConfigurationCall>({
  name: 'ops.configurations',
  since: '0.9.0',
  target: 'node',
  isOptional: true,
  request: json(),
  answer: json(),
  timeoutMs: (request) => (request.do === 'versions' ? TIMEOUTS_MS.answer : TIMEOUTS_MS.apply),
});
