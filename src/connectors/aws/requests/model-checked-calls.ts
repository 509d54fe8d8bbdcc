import { BrokerError } from '../../../core/errors.ts';
import { RequestCheck } from '../models/request-check.ts';
import { MODEL_POINTS } from '../models/strict-points.ts';
import { summarizeViolations } from '../models/violations.ts';
import type { Call } from '../shared/calls/operation.ts';
import { SNS_ERRORS } from '../shared/errors.ts';
import { AwsError } from '../wire/error.ts';
import { Calls } from './calls.ts';
import type { EndpointContext } from './context.ts';

/** Replaces `Calls` while the point `aws-request-model` is enforced, so that other brokers pay nothing for it. */
export class ModelCheckedCalls extends Calls {
  override of(...args: Parameters<Calls['of']>): Call<EndpointContext> {
    const [, { service, operation }] = args;
    return checkModel(super.of(...args), service, operation.name);
  }

  override ofLazyService(...args: Parameters<Calls['ofLazyService']>): Call<EndpointContext> {
    const [, , { service, operation }] = args;
    return checkModel(super.ofLazyService(...args), service, operation.name);
  }
}

function checkModel(call: Call<EndpointContext>, service: string, operation: string): Call<EndpointContext> {
  const { config, strict } = call.services;
  const { violations } = new RequestCheck(service, config.region).run(operation, call.input);
  if (violations.length > 0)
    strict.hit(MODEL_POINTS['aws-request-model'], operation, summarizeViolations(violations), (problem) =>
      service === 'sns'
        ? new AwsError(SNS_ERRORS.validation, problem)
        : new BrokerError('invalid-argument', problem),
    );
  return call;
}
