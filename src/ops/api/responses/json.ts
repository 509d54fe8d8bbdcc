import type * as v from 'valibot';
import type * as schemas from './schemas.ts';

export type ResponseName = keyof typeof schemas;

/** The type of a response, such as `Json<'QueueList'>`. Handlers use only this type, so the broker never loads the schemas. */
export type Json<Name extends ResponseName> = Readonly<v.InferOutput<(typeof schemas)[Name]>>;
