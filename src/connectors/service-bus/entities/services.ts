import { NOTHING, TEXT } from '../../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../../core/ports/services.ts';

/** Tells the leader of the entity with this key of a use that only another node has seen. */
export const ENTITY_USE = declareService<Call<string, undefined>>({
  name: 'servicebus-use',
  since: '0.8.0',
  target: 'leader',
  request: TEXT,
  answer: NOTHING,
});
