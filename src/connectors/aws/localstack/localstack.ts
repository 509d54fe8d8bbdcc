import { existsSync } from 'node:fs';
import { realTime } from '../../../base/clock.ts';
import type { ConnectorContext } from '../../kit/connector.ts';
import type { HeadRequest } from '../../../transport/http/head-step.ts';
import { noteOnRunningScript, type InitProgress } from '../../kit/lifetime.ts';
import type { AwsConfig } from '../config/config.ts';
import { pathOf } from '../wire/request.ts';
import {
  FORWARDING_ADVICE as ADVICE,
  refuseService,
  SERVED,
  serviceOf,
  unsupportedServiceText,
} from '../requests/service-refusal.ts';

const PREFIX = '/_localstack/';
const MESSAGING: readonly string[] = ['sns', 'sqs'];
const EDITION = 'community';
const SCRIPT_STATES = {
  waiting: 'UNKNOWN',
  running: 'RUNNING',
  succeeded: 'SUCCESSFUL',
  failed: 'ERROR',
} as const;
/** Refusals are logged once for each service, for this many services. */
const LOGGED_SERVICES_MAX = 50;
/** What the health route reports for the endpoint of other services, unless SERVICES lists some. */
const USUAL_OTHERS: readonly string[] = (
  'acm apigateway cloudformation cloudwatch dynamodb dynamodbstreams ec2 es firehose iam kinesis kms lambda logs opensearch ' +
  'redshift route53 s3 secretsmanager ses ssm stepfunctions'
).split(' ');
/** A script that is still running after this many health checks may be waiting for a service. */
const HEALTH_CHECKS_BEFORE_WARNING = 10;

/** The endpoint that gets the requests for other services. */
interface OtherEndpoint {
  isReachable(): Promise<boolean>;
  hasServed(service: string): boolean;
}

/** What tools expect of LocalStack's port besides SQS and SNS: its status routes, and an answer for every other service. */
export class LocalStack {
  readonly #context: ConnectorContext;
  readonly #init: InitProgress;
  readonly #startedAt: number;
  readonly #sessionId: string;
  /** As in LocalStack, a service is `available` until its first request. Health checks in use look for either word. */
  readonly #services = new Map<string, 'available' | 'running' | 'disabled'>();
  readonly #logged = new Set<string>();
  /** The services of the other endpoint. Empty without one. */
  readonly #others: readonly string[];
  readonly #otherEndpoint: () => OtherEndpoint | undefined;
  readonly #isEager: boolean;
  #healthChecksDuringInit = 0;

  constructor(
    context: ConnectorContext,
    { localstackServices, localstackEagerLoading, otherServicesUrl }: AwsConfig,
    otherEndpoint: () => OtherEndpoint | undefined,
  ) {
    this.#otherEndpoint = otherEndpoint;
    this.#isEager = localstackEagerLoading;
    this.#context = context;
    this.#init = context.lifetime?.init ?? { scripts: [], isComplete: true };
    this.#startedAt = realTime(context.clock).now();
    this.#sessionId = context.ids.uuid();
    // Old versions of LocalStack took a port after each name.
    const listed = (localstackServices.toLowerCase().match(/[^\s,]+/g) ?? []).map((name) =>
      name.replace(/:.*/, ''),
    );
    const others = listed.filter((name) => !SERVED.includes(name));
    const lacking = otherServicesUrl === '' ? others : [];
    this.#others = otherServicesUrl === '' ? [] : others.length > 0 ? others : USUAL_OTHERS;
    // A list without SQS and SNS may be another program's SERVICES variable.
    const unlisted = MESSAGING.filter((name) => !listed.includes(name));
    const disabled = unlisted.length === MESSAGING.length ? [] : unlisted;
    for (const name of SERVED) this.#services.set(name, localstackEagerLoading ? 'running' : 'available');
    for (const name of [...disabled, ...lacking]) this.#services.set(name, 'disabled');
    if (lacking.length > 0)
      context.log.warn(
        `SERVICES lists ${lacking.join(', ')}, but Polymq has only ${SERVED.join(', ')}. For any other service, set ${ADVICE}`,
      );
  }

  /** A head step. It leaves requests for SQS and SNS unanswered. */
  head(request: HeadRequest): Promise<void> | undefined {
    if (request.url.startsWith(PREFIX)) return this.#route(request);
    // ElasticMQ's health check.
    if (request.url === '/health' && request.method === 'GET')
      request.reply(200, ['Content-Type', 'text/plain'], 'OK');
    else this.#checkService(request);
    return undefined;
  }

  #checkService(request: HeadRequest): void {
    const service = serviceOf(request);
    if (service === undefined) return;
    if ((this.#services.get(service) ?? 'disabled') !== 'disabled') {
      this.#services.set(service, 'running');
      return;
    }
    const message = SERVED.includes(service)
      ? `The service '${service}' is not enabled, because SERVICES does not list it. Add it there.`
      : unsupportedServiceText(service);
    if (this.#logged.size < LOGGED_SERVICES_MAX && !this.#logged.has(service)) {
      this.#logged.add(service);
      this.#context.log.warn(message);
    }
    noteOnRunningScript(this.#init, { refusal: message });
    refuseService(request, service, message);
  }

  #route(request: HeadRequest): Promise<void> | undefined {
    const route = pathOf(request.url).slice(PREFIX.length).replace(/\/$/, '').toLowerCase();
    if (route !== 'health') {
      this.#reply(request, this.#answer(route));
      return undefined;
    }
    const endpoint = this.#otherEndpoint();
    if (endpoint === undefined) this.#reply(request, this.#health());
    return endpoint
      ?.isReachable()
      .then((isUp) => this.#reply(request, this.#health(isUp ? endpoint : undefined)));
  }

  /** The other endpoint's services are absent while it is down, because scripts wait for their names. */
  #health(endpoint?: OtherEndpoint): object {
    if (endpoint === undefined) this.#suspectWait();
    const others =
      endpoint !== undefined
        ? this.#others.map(
            (name) => [name, endpoint.hasServed(name) || this.#isEager ? 'running' : 'available'] as const,
          )
        : [];
    return {
      services: Object.fromEntries([...this.#services, ...others]),
      edition: EDITION,
      version: this.#context.version,
    };
  }

  #suspectWait(): void {
    if (!this.#init.scripts.some(({ state }) => state === 'running')) return;
    const suspicion =
      this.#others.length === 0
        ? `If it waits for another AWS service, such as S3, set ${ADVICE}.`
        : 'If it waits for another AWS service, start the endpoint in CONNECTORS_AWS_OTHER_SERVICES_URL, which accepts no connections.';
    noteOnRunningScript(this.#init, { suspicion });
    if (++this.#healthChecksDuringInit === HEALTH_CHECKS_BEFORE_WARNING)
      this.#context.log.warn(
        `An init script is still running while the health route is polled. ${suspicion}`,
      );
  }

  #reply(request: HeadRequest, answer: object | undefined): void {
    if (answer === undefined) return;
    if (request.method === 'GET' || request.method === 'HEAD') {
      request.reply(200, ['Content-Type', 'application/json'], pythonJson(answer));
    } else {
      request.reply(
        405,
        ['Allow', 'GET, HEAD', 'Content-Type', 'text/plain'],
        'Polymq serves this route for GET and HEAD only.\n',
      );
    }
  }

  #answer(route: string): object | undefined {
    const { isComplete } = this.#init;
    const scripts = this.#init.scripts.map(({ name, state }) => ({
      stage: 'READY',
      name,
      state: SCRIPT_STATES[state],
    }));
    switch (route) {
      case 'info':
        return this.#info();
      case 'init':
        return { completed: { BOOT: true, START: true, READY: isComplete, SHUTDOWN: false }, scripts };
      case 'init/ready':
        return { completed: isComplete, scripts };
      case 'init/boot':
      case 'init/start':
      case 'init/shutdown':
        return { completed: route !== 'init/shutdown', scripts: [] };
      default:
        return undefined;
    }
  }

  #info(): object {
    const now = realTime(this.#context.clock).now();
    return {
      version: this.#context.version,
      edition: EDITION,
      is_license_activated: false,
      session_id: this.#sessionId,
      machine_id: 'polymq',
      system: process.platform,
      is_docker: existsSync('/.dockerenv'),
      server_time_utc: new Date(now).toISOString().replace(/\..*/, ''),
      uptime: Math.floor((now - this.#startedAt) / 1000),
    };
  }
}

/** One line with a space after each colon and comma, because health checks search it for text such as `"completed": true`. */
function pythonJson(value: object): string {
  return JSON.stringify(value, undefined, 1).replace(/(,?)\n */g, (_, comma) => (comma === '' ? '' : ', '));
}
