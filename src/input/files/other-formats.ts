/** Kinds of files that Polymq reads. */
export type FileKind = 'configuration' | 'policy' | 'definitions' | 'import';

interface Format {
  readonly kind?: FileKind;
  readonly pattern: RegExp;
  readonly name: string;
  /** What to do with such a file, where Polymq has a place for its content. */
  readonly use?: string;
  /** `polymq import` converts it. */
  readonly isImportable?: boolean;
}

/** Keys that KubeMQ's `config.yaml` has, and neither Polymq's file nor a KubemqCluster. */
export const KUBEMQ_CONFIG =
  /^(configdata|broker|Connectors):|\b(clean[sS]tore|store[pP]ath|max(retention|queues|receivecount)|subbuffsize|jwtconfig|bodylimit):|^connectors:\s*\n(?:(?:[ #].*)?\n)*? {1,4}(grpc|rest):/m;

/** The first format that matches is reported. */
const FORMATS: readonly Format[] = [
  { pattern: /^kind: *["']?KubemqCluster/m, name: 'a KubemqCluster resource', isImportable: true },
  { pattern: KUBEMQ_CONFIG, name: "KubeMQ's config.yaml", isImportable: true },
  {
    kind: 'definitions',
    pattern: /"(rabbit_version|rabbitmq_version|vhosts|auto_delete|destination_type)"\s*:/,
    name: 'a RabbitMQ definitions file',
    use: 'The management API takes it with POST /api/definitions (CONNECTORS_AMQP_MANAGEMENT_ENABLE)',
    isImportable: true,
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
    pattern: /^(include classpath|(queues|rest-sqs|node-address) *=? *\{)/m,
    name: 'an ElasticMQ file',
    isImportable: true,
  },
  { pattern: /^service:[^]*^provider:/m, name: 'a Serverless Framework file', isImportable: true },
  {
    pattern: /AWSTemplateFormatVersion|Type"?: *["']?AWS::/,
    name: 'a CloudFormation template',
    isImportable: true,
  },
  {
    pattern: /^\w+:.*\n(?:(?:[ #].*)?\n)*? +(Queues|Topics): *(#.*)?$/m,
    name: 'a GoAws file',
    isImportable: true,
  },
  {
    pattern: /^(resource|module|provider|variable) +"[\w-]+".*\{/m,
    name: 'a Terraform file',
    isImportable: true,
  },
  { pattern: /"UserConfig"\s*:/, name: "the Service Bus emulator's Config.json", isImportable: true },
  { pattern: /deploymentTemplate\.json/i, name: 'an ARM template', isImportable: true },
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
  import: 'a file that can be imported (see docs/import.md)',
};

/** For a file that could not be read as `wanted`: what it seems to be instead. Undefined when it is not recognized. */
export function otherFormatOf(text: string, wanted: FileKind): string | undefined {
  const start = text.slice(0, EXAMINED_CHARS_MAX);
  const format = FORMATS.find(({ pattern }) => pattern.test(start));
  if (format === undefined || format.kind === wanted) return undefined;
  if (wanted === 'import' && (format.isImportable === true || format.kind === 'policy')) return undefined;
  return `this looks like ${format.name}, not ${WANTED[wanted]}${useOf(format)}`;
}

/** For a file that was given as the configuration: how to convert it. Undefined when `polymq import` would not know it. */
export function importHintOf(file: string, text: string): string | undefined {
  const start = text.slice(0, EXAMINED_CHARS_MAX);
  // A template can have a key that looks like a policy's.
  const format = FORMATS.find(({ kind, pattern }) => kind !== 'policy' && pattern.test(start));
  if (format?.isImportable !== true) return undefined;
  return `${file} looks like ${format.name}. Convert it with \`polymq import ${file}\`${useOf(format)}`;
}

function useOf({ use }: Format): string {
  return use === undefined ? '' : `. ${use}`;
}
