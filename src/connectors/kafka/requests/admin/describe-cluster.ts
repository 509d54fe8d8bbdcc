import type { Handler } from '../../session/handler.ts';
import { clusterOperationsOf } from '../../session/operations.ts';
import { ErrorCode } from '../../wire/errors.ts';

/** The types of endpoint. */
const BROKER = 1;
const CONTROLLER = 2;

export const describeCluster: Handler<'DescribeCluster'> = {
  versions: [0, 2],
  handle({ endpointType, includeClusterAuthorizedOperations }, call) {
    const { connection, shared } = call;
    if (endpointType !== BROKER)
      return {
        errorCode:
          endpointType === CONTROLLER
            ? ErrorCode.MISMATCHED_ENDPOINT_TYPE
            : ErrorCode.UNSUPPORTED_ENDPOINT_TYPE,
        errorMessage: 'This endpoint is a broker. Connect with bootstrap.servers.',
      };
    const { clusterId, controller, brokers } = shared.brokers.viewOf(connection);
    return {
      clusterId,
      controllerId: controller.nodeId,
      brokers: brokers.map(({ nodeId, host, port }) => ({ brokerId: nodeId, host, port })),
      clusterAuthorizedOperations: includeClusterAuthorizedOperations ? clusterOperationsOf(call) : undefined,
    };
  },
};
