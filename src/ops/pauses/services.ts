import { json } from '../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../core/ports/services.ts';
import type { Json } from '../api/responses/json.ts';
import type { Caller, ResourceKey } from '../resources/types.ts';

export interface PauseCall {
  readonly caller: Caller;
  readonly key: ResourceKey;
  readonly action: 'pause' | 'resume';
  readonly dryRun: boolean;
}

/** Pauses or resumes a resource on the controller's leader. A node that lacks this service would ignore a pause. */
export const PAUSES = declareService<Call<PauseCall, Json<'PauseReport'>>>({
  name: 'admin.pause',
  since: '0.9.0',
  target: 'leader',
  request: json(),
  answer: json(),
});
