// Schemas for the reconciler. A changed definition is a new revision, because stored messages name the earlier ones.
import { create, fromJson } from '@bufbuild/protobuf';
import { BROKER_ITSELF } from '../../../core/access/own-authority.ts';
import type { Authority } from '../../../core/access/authority.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import { FixedFields, type DeclaredKind } from '../../kit/declared/declared-kinds.ts';
import { fingerprint } from '../../kit/declared/states.ts';
import type { Actor } from '../../kit/resources/resources.ts';
import type { GcpConfig } from '../config.ts';
import { brokerErrorOf } from '../errors.ts';
import { parseResourceName } from '../names/resource-names.ts';
import { requireAccess } from '../requests/access.ts';
import { commitSchema } from '../schemas/operations/commit-schema.ts';
import { createSchema } from '../schemas/operations/create-schema.ts';
import { deleteSchema } from '../schemas/operations/delete-schema.ts';
import { topicsWithSchema } from '../schemas/topics-with-schema.ts';
import { compileRequested } from '../schemas/problems.ts';
import type { SchemaServices } from '../schemas/revisions.ts';
import {
  CommitSchemaRequestSchema,
  CreateSchemaRequestSchema,
  DeleteSchemaRequestSchema,
  SchemaSchema,
} from '../wire/gen/google/pubsub/v1/schema_pb.ts';
import { fullName } from './definitions.ts';

export const SCHEMA = 'pubsub-schema';

type DeclaredSchema = GcpConfig['schemas'][number];

export function schemaKind(servicesOf: (client: Authority) => SchemaServices): DeclaredKind<DeclaredSchema> {
  const own = servicesOf(BROKER_ITSELF);
  const { schemas } = own;
  const { projects } = own.catalog;
  const { defaultProject } = own.config;
  const nameOf = (id: string): string => projects.reachableName(defaultProject, 'schemas', id);
  const declaredName = ({ name, project = defaultProject }: DeclaredSchema): string =>
    fullName(project, 'schemas', name);
  const allowed = ({ client }: Actor, method: string, request: object): SchemaServices => {
    requireAccess({ client, projects }, method, request);
    return servicesOf(client);
  };
  return {
    kind: SCHEMA,
    type: 'Pub/Sub schema',
    idOf: (declared) => projects.keyOf(declaredName(declared), 'schemas'),
    present(id) {
      const info = schemas.get(id);
      if (info === undefined) return undefined;
      const { definition, compiled } = schemas.definition(id, info.latest.id);
      const channel = `gcp.schema.${id}` as ChannelName;
      return {
        name: id,
        state: {
          type: info.record.type,
          definition,
          ...(compiled !== undefined && { compiled: fingerprint(JSON.stringify(compiled)) }),
        },
        links: [],
        isStore: false,
        queues: [],
        logs: [],
        isVisibleTo: (client) => client.sees('log', channel),
        requireControl: (client) => client.require('log', 'manage', channel),
      };
    },
    async create(actor, declared) {
      const { project, id: schemaId } = parseResourceName(declaredName(declared), 'schemas');
      const schema = fromJson(SchemaSchema, { type: declared.type, definition: declared.definition });
      const request = create(CreateSchemaRequestSchema, { parent: `projects/${project}`, schemaId, schema });
      await createSchema(allowed(actor, 'createSchema', request), request);
    },
    async conform(actor, id, { type, definition }) {
      const info = schemas.require(id);
      const isSameType = info.record.type === type;
      if (isSameType && schemas.definition(id, info.latest.id).definition === definition) return;
      const schema = fromJson(SchemaSchema, { type, definition });
      const request = create(CommitSchemaRequestSchema, { name: nameOf(id), schema });
      const services = allowed(actor, 'commitSchema', request);
      // A mistake in the definition is an error, and no reason to create the schema again.
      compileRequested(schema);
      if (!isSameType) throw new FixedFields(['type']);
      await retryOnConflict(own.broker, () => commitSchema(services, request)).catch((caught: unknown) => {
        // It is incompatible with an earlier revision.
        throw brokerErrorOf(caught).kind === 'precondition' ? new FixedFields(['definition']) : caught;
      });
    },
    async remove(actor, id, ifEmpty) {
      const request = create(DeleteSchemaRequestSchema, { name: nameOf(id) });
      const services = allowed(actor, 'deleteSchema', request);
      await retryOnConflict(own.broker, async () => {
        if (schemas.get(id) === undefined) return;
        if (ifEmpty && topicsWithSchema(own, id).length > 0)
          throw new BrokerError(
            'precondition',
            `Cannot delete the Pub/Sub schema '${id}': topics still use it`,
          );
        await deleteSchema(services, request);
      });
    },
  };
}
