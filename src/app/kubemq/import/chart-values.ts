// Turns a KubemqCluster, or the values of KubeMQ's chart, into values for Polymq's chart.
import { ContentError } from '../../../input/files/problem.ts';
import { asBoolean, asNumber, asText } from '../../../input/files/scalars.ts';
import type { Table } from '../../../input/schemas/read.ts';
import type { ChartValues } from '../../import/chart-values.ts';
import { LOGIN_KEYS } from '../../implied-defaults.ts';
import { SETTINGS } from '../../settings.ts';
import { clusterVariablesOf } from './cluster-variables.ts';
import { convertVariables, skippedNotes } from './convert-variables.ts';
import { fieldsOf, type Field } from './fields.ts';

/** The operator's default. */
const REPLICAS = 3;

interface Listener {
  /** In the chart. */
  readonly name: string;
  /** The beginning of its settings' keys. */
  readonly keys: string;
  /** The key of its switch, if that begins otherwise. */
  readonly enable?: string;
  /** The chart's name of its port with TLS, if that is another port. */
  readonly tlsPort?: string;
}

/** By their sections in a KubemqCluster. AMQP 1.0 shares AMQP's ports, as it does there. */
const LISTENERS: Readonly<Record<string, Listener>> = {
  api: { name: 'api', keys: 'api' },
  grpc: { name: 'grpc', keys: 'grpc' },
  rest: { name: 'rest', keys: 'rest' },
  aws: { name: 'aws', keys: 'connectors.aws' },
  gcp: { name: 'pubsub', keys: 'connectors.pubSub', enable: 'connectors.gcp.enable' },
  amqp: { name: 'amqp', keys: 'connectors.amqp', tlsPort: 'amqps' },
  mqtt: { name: 'mqtt', keys: 'connectors.mqtt', tlsPort: 'mqtts' },
  stomp: { name: 'stomp', keys: 'connectors.stomp', tlsPort: 'stomp-tls' },
  kafka: { name: 'kafka', keys: 'connectors.kafka' },
};

/** In the chart, these are served only beside AMQP. */
const AMQP_GUESTS = ['connectors.stomp.enable', 'connectors.amqp10.enable'];

/** The operator keeps these in a Secret, so they stay out of the values. */
const SECRET_VARIABLES: Readonly<Record<string, string>> = {
  'security.certData': 'SECURITY_CERT_DATA',
  'security.keyData': 'SECURITY_KEY_DATA',
  'security.caData': 'SECURITY_CA_DATA',
  'authentication.jwtConfig.key': 'AUTHENTICATION_JWT_CONFIG_KEY',
  'connectors.aws.credentials': 'CONNECTORS_AWS_CREDENTIALS_DATA',
};

/** The fields that describe the pods and the Services, and give the server no variable. */
const KUBERNETES_FIELD =
  /^(replicas|standalone|volume|image|imagePullSecrets|resources|nodeSelectors|health|terminationGracePeriodSeconds|podDisruptionBudget|podAntiAffinity|statefulsetConfigData|envFromSecrets)\b|^\w+\.(expose|sessionAffinity|\w*[nN]odePort)$/;

/** Why such a field is left out, by its first or its last key. */
const SKIPPED: Readonly<Record<string, string>> = {
  image: "Give Polymq's image in `image.repository`.",
  imagePullSecrets: "Name the Secrets for Polymq's image in `imagePullSecrets`.",
  health: 'The chart has probes of its own, which `probes` changes.',
  sessionAffinity: 'Every node serves every client.',
  podAntiAffinity: 'The chart spreads the pods over the nodes, and `affinity` replaces that.',
  minAvailable: "The chart's budget lets one pod be away at a time.",
  statefulsetConfigData: "`podOverrides` changes a pod's fields.",
};

/** `name` is the KubemqCluster's. Throws ContentError. */
export function chartValuesOf(spec: Table, name: string): { values: ChartValues; notes: readonly string[] } {
  const fields = fieldsOf(spec);
  const isOfKubernetes = ({ path }: Field): boolean => KUBERNETES_FIELD.test(path.join('.'));
  const { settings, notes } = convertVariables(
    clusterVariablesOf(fields.filter((one) => !isOfKubernetes(one))),
  );
  const builder = new ValuesBuilder(fields.filter(isOfKubernetes), settings);
  builder.addPods();
  for (const [section, listener] of Object.entries(LISTENERS)) builder.addListener(section, listener);
  builder.addSecurity();
  builder.addSecrets(`${name}-polymq`);
  return builder.finish(notes);
}

/** Each step takes the fields and the settings that it uses, so that `finish` sees what is left. */
class ValuesBuilder {
  readonly #fields: Map<string, Field>;
  readonly #settings: Map<string, unknown>;
  readonly #values: [readonly string[], unknown][] = [];
  readonly #notes: string[] = [];

  constructor(fields: readonly Field[], settings: ReadonlyMap<string, unknown>) {
    this.#fields = new Map(fields.filter(({ text }) => text !== '').map((one) => [one.path.join('.'), one]));
    this.#settings = new Map(settings);
  }

  addPods(): void {
    const replicas = this.#number('replicas') ?? REPLICAS;
    const isCluster = asBoolean(this.#text('standalone')) !== true && replicas > 1;
    this.#set('mode', isCluster ? 'cluster' : 'single');
    if (isCluster) this.#set('cluster.replicas', replicas);
    // The chart chooses the store.
    this.#settings.delete('store.engine');
    for (const key of ['size', 'storageClass'])
      this.#set(`${isCluster ? 'cluster.nats.' : ''}persistence.${key}`, this.#text(`volume.${key}`));
    for (const kind of ['requests', 'limits'])
      for (const [key, resource] of [
        ['Cpu', 'cpu'],
        ['Memory', 'memory'],
        ['EphemeralStorage', 'ephemeral-storage'],
      ])
        this.#set(`resources.${kind}.${resource}`, this.#text(`resources.${kind}${key}`));
    for (const [
      place,
      {
        path: [section, , label = ''],
      },
    ] of this.#fields)
      if (section === 'nodeSelectors') this.#values.push([['nodeSelector', label], this.#text(place)]);
    this.#set('terminationGracePeriodSeconds', this.#number('terminationGracePeriodSeconds'));
    this.#set('podDisruptionBudget.enabled', asBoolean(this.#text('podDisruptionBudget.enabled')));
    // KubeMQ has no such connector.
    this.#set('listeners.serviceBus.enabled', false);
  }

  addListener(section: string, listener: Listener): void {
    const { name, keys, enable = `${keys}.enable` } = listener;
    const guest = name === 'amqp' ? AMQP_GUESTS.find((key) => this.#settings.get(key) === true) : undefined;
    const isWanted = name === 'api' || this.#setting(enable) === true;
    const isOn = isWanted || guest !== undefined;
    if (isOn && !isWanted) this.#notes.push(`AMQP is enabled too, because ${guest} needs it`);
    if (name !== 'api') this.#set(`listeners.${name}.enabled`, isOn);
    for (const key of ['port', 'tlsPort', 'wsPort', 'advertisedHost'])
      this.#set(`listeners.${name}.${key}`, this.#setting(`${keys}.${key}`));
    if (isOn) this.#expose(section, listener);
  }

  /** The chart's own logins would lock out the clients that KubeMQ's admit. Without any, the chart keeps its default. */
  addSecurity(): void {
    if (LOGIN_KEYS.some((key) => this.#settings.has(key))) this.#set('secure.enabled', false);
    else
      this.#notes.push(
        'KubeMQ asked for no login, but the chart turns on TLS and logins. To let its clients in as they are, set `secure.enabled: false`',
      );
    // It would conflict with the chart's logins, and the chart sets it when they are off.
    if (this.#settings.get('authentication.enable') === false) this.#settings.delete('authentication.enable');
  }

  addSecrets(secret: string): void {
    if (this.#settings.has('security.certData')) this.#set('tls.fromVariables', true);
    const variables = Object.entries(SECRET_VARIABLES).flatMap(([key, name]) =>
      this.#settings.delete(key) ? name : [],
    );
    const secrets = [
      ...(variables.length > 0 ? [secret] : []),
      ...(this.#text('envFromSecrets')?.split(',') ?? []),
    ];
    if (secrets.length > 0) this.#set('existingSecrets', secrets);
    if (variables.length > 0)
      this.#notes.push(
        `the values name the Secret '${secret}', without which no pod starts. Create it with ${variables.join(', ')}, for example as a copy of the operator's Secret`,
      );
  }

  finish(notes: readonly string[]): { values: ChartValues; notes: readonly string[] } {
    for (const { key, environment } of SETTINGS) {
      const value = this.#settings.get(key);
      if (value !== undefined) this.#set(`settings.${environment}`, asText(value) ?? JSON.stringify(value));
    }
    const skipped = [...this.#fields].flatMap(([place, { path, text }]) => {
      const advice =
        SKIPPED[path[0] ?? ''] ?? SKIPPED[path.at(-1) ?? ''] ?? 'The chart has no Service for it.';
      return text === 'ClusterIP' || asBoolean(text) === false ? [] : { place, advice };
    });
    return { values: this.#values, notes: [...this.#notes, ...notes, ...skippedNotes(skipped)] };
  }

  #expose(section: string, { name, tlsPort }: Listener): void {
    const type = this.#text(`${section}.expose`) ?? 'ClusterIP';
    if (type === 'ClusterIP') return;
    if (name === 'kafka') {
      this.#notes.push(
        'kafka.expose: skipped: Clients from outside get a port of their own. Set `expose.kafka` with its `host`.',
      );
      return;
    }
    this.#set(`expose.${name}.type`, type);
    if (type !== 'NodePort') return;
    // A certificate closes the plain port.
    const hasTls = tlsPort !== undefined && this.#settings.has('security.certData');
    const ports = {
      [hasTls ? tlsPort : name]: hasTls ? 'tlsNodePort' : 'nodePort',
      [`${name}-ws`]: 'wsNodePort',
    };
    for (const [port, field] of Object.entries(ports))
      this.#set(`expose.${name}.nodePorts.${port}`, this.#number(`${section}.${field}`) || undefined);
  }

  #set(path: string, value: unknown): void {
    if (value !== undefined) this.#values.push([path.split('.'), value]);
  }

  #setting(key: string): unknown {
    const value = this.#settings.get(key);
    this.#settings.delete(key);
    return value;
  }

  #text(place: string): string | undefined {
    const text = this.#fields.get(place)?.text;
    this.#fields.delete(place);
    return text;
  }

  #number(place: string): number | undefined {
    const text = this.#text(place);
    const number = asNumber(text);
    if (text !== undefined && !Number.isInteger(number))
      throw new ContentError(`${place}: must be a whole number`);
    return number;
  }
}
