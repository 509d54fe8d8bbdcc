import { retried, type Operations } from '../../requests/unary.ts';
import { commitSchema } from './commit-schema.ts';
import { createSchema } from './create-schema.ts';
import { deleteSchema } from './delete-schema.ts';
import { deleteSchemaRevision } from './delete-schema-revision.ts';
import { getSchema } from './get-schema.ts';
import { listSchemaRevisions } from './list-schema-revisions.ts';
import { listSchemas } from './list-schemas.ts';
import type { SchemaServices } from '../revisions.ts';
import { rollbackSchema } from './rollback-schema.ts';
import { validateMessage } from './validate-message.ts';
import { validateSchema } from './validate-schema.ts';

/** google.pubsub.v1.SchemaService. */
export const SCHEMA_OPERATIONS: Operations<SchemaServices> = {
  createSchema,
  getSchema,
  listSchemaRevisions,
  listSchemas,
  validateMessage,
  validateSchema,
  commitSchema: retried(commitSchema),
  deleteSchema: retried(deleteSchema),
  deleteSchemaRevision: retried(deleteSchemaRevision),
  rollbackSchema: retried(rollbackSchema),
};
