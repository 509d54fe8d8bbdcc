import { create, fromJson } from '@bufbuild/protobuf';
import type { DeclarationStep } from '../../kit/declaration-steps.ts';
import { resourceName } from '../names/resource-names.ts';
import { commitSchema } from '../schemas/operations/commit-schema.ts';
import { createSchema } from '../schemas/operations/create-schema.ts';
import type { SchemaServices } from '../schemas/revisions.ts';
import {
  CommitSchemaRequestSchema,
  CreateSchemaRequestSchema,
  SchemaSchema,
} from '../wire/gen/google/pubsub/v1/schema_pb.ts';

/** The steps that create the declared schemas, and commit a revision where the latest has another definition. */
export function schemaSteps(services: SchemaServices): readonly DeclarationStep[] {
  const { config, catalog, schemas } = services;
  return config.schemas.map(({ name: schemaId, project = config.defaultProject, ...fields }, index) => ({
    place: `connectors.pubSub.schemas[${index}] (${schemaId})`,
    async apply() {
      const name = resourceName(project, 'schemas', schemaId);
      const schema = fromJson(SchemaSchema, fields);
      const info = schemas.get(catalog.projects.keyOf(name, 'schemas'));
      if (info === undefined)
        await createSchema(
          services,
          create(CreateSchemaRequestSchema, { parent: `projects/${project}`, schemaId, schema }),
        );
      else if (schemas.definition(info.id, info.latest.id).definition !== fields.definition)
        await commitSchema(services, create(CommitSchemaRequestSchema, { name, schema }));
    },
  }));
}
