/** Kinds of files that Polymq reads. */
export type FileKind = 'configuration' | 'policy' | 'definitions';

interface Format {
  readonly kind?: FileKind;
  readonly pattern: RegExp;
  readonly name: string;
  /** What to do with such a file, where Polymq has a place for its content. */
  readonly use?: string;
}

const DECLARE = 'Declare its queues and topics under connectors.aws (see docs/configuration.md)';

/** The first format that matches is reported. */
const FORMATS: readonly Format[] = [
  {
    kind: 'definitions',
    pattern: /"(rabbit_version|rabbitmq_version|vhosts)"\s*:/,
    name: 'a RabbitMQ definitions file',
    use: 'Import it with POST /api/definitions on the management API (CONNECTORS_AMQP_MANAGEMENT_ENABLE)',
  },
  {
    kind: 'policy',
    pattern: /[-{,]\s*"?client_?id"?\s*:/i,
    name: 'a Polymq access policy',
    use: 'Name it in AUTHORIZATION_FILE_PATH',
  },
  {
    kind: 'configuration',
    pattern: /^ {0,2}"?(connectors|store)"?\s*:/m,
    name: 'a Polymq configuration file',
    use: 'Pass it with --config',
  },
  {
    pattern: /^(include classpath|(queues|rest-sqs|node-address) *\{)/m,
    name: 'an ElasticMQ configuration file',
    use: DECLARE,
  },
  {
    pattern: /AWSTemplateFormatVersion|Type"?: *["']?AWS::/,
    name: 'a CloudFormation template',
    use: DECLARE,
  },
  {
    pattern: /^\w+:.*\n(?:(?:[ #].*)?\n)*? +(Queues|Topics): *(#.*)?$/m,
    name: 'a GoAws configuration file',
    use: DECLARE,
  },
  { pattern: /"Statement"\s*:/, name: 'an AWS IAM policy' },
  { pattern: /^apiVersion:/m, name: 'a Kubernetes manifest or a Helm chart' },
  { pattern: /^services:/m, name: 'a Docker Compose file' },
  { pattern: /^-----BEGIN /m, name: 'a certificate, a key or a credentials file' },
  { pattern: /^\s*<[?!a-z]/i, name: 'an XML or HTML document' },
  {
    pattern: /^(export )?[A-Z][A-Z0-9_]*=/m,
    name: 'a file of environment variables',
    use: 'Load it into the environment instead, for example with docker run --env-file',
  },
  { pattern: /^[\w.-]+ *= *\S/m, name: 'an INI, TOML or rabbitmq.conf file' },
];

/** Only the beginning of a file is examined. */
const EXAMINED_CHARS_MAX = 16_384;

const WANTED: Readonly<Record<FileKind, string>> = {
  configuration: 'a Polymq configuration file (YAML)',
  policy: 'an access policy (a JSON or YAML list of rules)',
  definitions: 'a RabbitMQ definitions file (JSON)',
};

/** For a file that could not be read as `wanted`: what it seems to be instead. Undefined when it is not recognized. */
export function otherFormatOf(text: string, wanted: FileKind): string | undefined {
  const start = text.slice(0, EXAMINED_CHARS_MAX);
  const format = FORMATS.find(({ pattern }) => pattern.test(start));
  if (format === undefined || format.kind === wanted) return undefined;
  return `this looks like ${format.name}, not ${WANTED[wanted]}${format.use === undefined ? '' : `. ${format.use}`}`;
}
