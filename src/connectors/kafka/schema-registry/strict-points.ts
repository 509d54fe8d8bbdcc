import { strictPoints } from '../../../core/strict/points.ts';

const VALIDATION =
  "Confluent's `schema.validate.new.schemas`, which is on by default. `validateNewSchemas: false` in the registry's configuration turns it off";

export const REGISTRY_POINTS = strictPoints('Schema registry', {
  'kafka-avro-default': {
    rule: "In a new Avro schema, a field's default must fit its type. That of a union may fit any branch.",
    otherwise: 'The schema is registered.',
    source: VALIDATION,
  },
  'kafka-avro-namespace': {
    rule: 'In a new Avro schema, each part of a namespace must be a valid name, so it cannot have a hyphen.',
    otherwise: 'The schema is registered.',
    source: VALIDATION,
  },
  'kafka-reference-after-reset': {
    isWarning: true,
    rule: 'A reference must not name a version from before a reset if another has taken its place.',
    otherwise: 'It gets that other version.',
    source: '[The registry in tests](protocols/schema-registry.md#in-tests)',
  },
});
