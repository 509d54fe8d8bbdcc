import { retried, type Operations } from '../../requests/unary.js';
import { commitSchema } from './commit-schema.js';
import { createSchema } from './create-schema.js';
import { deleteSchema } from './delete-schema.js';
import { deleteSchemaRevision } from './delete-schema-revision.js';
import { getSchema } from './get-schema.js';
import { listSchemaRevisions } from './list-schema-revisions.js';
import { listSchemas } from './list-schemas.js';
import type { SchemaServices } from '../revisions.js';
import { rollbackSchema } from './rollback-schema.js';
import { validateMessage } from './validate-message.js';
import { validateSchema } from './validate-schema.js';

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
