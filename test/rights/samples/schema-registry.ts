import { REGISTRY_RIGHTS } from '../../../src/connectors/kafka/schema-registry/http/rights.ts';
import { httpApi } from '../http.ts';
import { failing, filtered, guarded, keep, open, type Protocol } from '../sample.ts';

const TOPIC = 'kafka.$a';
const call = httpApi('schema-registry', '/');
const schema = { schema: '{"type":"record","name":"$a","doc":"$secret","fields":[]}' };
const SUBJECT = 'subjects/$a-value';
export const register = call(`POST ${SUBJECT}/versions`, schema);
const registerInContext = call('POST subjects/:.$a:$a-value/versions', schema);
const registered = [register, keep({ id: 'id', guid: 'guid' }, call(`GET ${SUBJECT}/versions/1`))];

export const SCHEMA_REGISTRY: Protocol = {
  name: 'the schema registry',
  operations: REGISTRY_RIGHTS,
  refusal: /HTTP 403.*"error_code":403|HTTP 404.*40403/,
  samples: [
    ...[
      '',
      'exporters',
      'associations/resources/x/$a',
      'v1/metadata/id',
      'v1/metadata/version',
      'schemas/types',
      'config',
      'mode',
    ].map((path) => open(call(`GET ${path}`), register)),
    open(call('POST ', {})),
    ...['schemas', 'subjects'].map((path) => filtered(`any ${TOPIC}`, call(`GET ${path}`), register)),
    ...[
      ...[
        'ids/$id',
        'ids/$id/schema',
        'ids/$id/subjects',
        'ids/$id/versions',
        'guids/$guid',
        'guids/$guid/ids',
      ].map((path) => call(`GET schemas/${path}`)),
      ...['', '/1', '/1/schema', '/1/referencedby'].map((path) => call(`GET ${SUBJECT}/versions${path}`)),
      ...[SUBJECT, `compatibility/${SUBJECT}/versions`, `compatibility/${SUBJECT}/versions/1`].map((path) =>
        call(`POST ${path}`, schema),
      ),
      failing(/HTTP (404|422)/, call(`GET ${SUBJECT}/metadata?key=x&value=y`)),
    ].map((request) => guarded(`any ${TOPIC}`, request, ...registered)),
    guarded(`write ${TOPIC}`, register),
    guarded(`write ${TOPIC}`, registerInContext),
    guarded(`any ${TOPIC}`, call('GET subjects/:.$a:$a-value/versions/1'), registerInContext),
    ...['contexts', 'subjects'].map((path) =>
      filtered(`any ${TOPIC}`, call(`GET ${path}`), registerInContext),
    ),
    guarded('manage kafka.~registry', call('PUT config/:.$a:', { compatibility: 'NONE' })),
    guarded(
      `write kafka.~subject.$b, any ${TOPIC}`,
      call('POST subjects/$b/versions', {
        schema: '["null","$a"]',
        references: [{ name: '$a', subject: '$a-value', version: 1 }],
      }),
      register,
    ),
    ...[SUBJECT, `${SUBJECT}/versions/1`].map((path) =>
      guarded(`manage ${TOPIC}`, call(`DELETE ${path}`), register),
    ),
    ...Object.entries({ config: { compatibility: 'NONE' }, mode: { mode: 'READWRITE' } }).flatMap(
      ([path, body]) => {
        const put = call(`PUT ${path}/$a-value`, body);
        return [
          guarded(`manage ${TOPIC}`, put, register),
          guarded(`any ${TOPIC}`, call(`GET ${path}/$a-value`), register, put),
          guarded(`manage ${TOPIC}`, call(`DELETE ${path}/$a-value`), register, put),
          guarded('manage kafka.~registry', call(`PUT ${path}`, body)),
          guarded('manage kafka.~registry', call(`DELETE ${path}`), call(`PUT ${path}`, body)),
        ];
      },
    ),
  ],
};
