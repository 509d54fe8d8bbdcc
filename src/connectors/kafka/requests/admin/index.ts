import type { Handlers } from '../../session/handler.ts';
import { ACL_HANDLERS } from './acls.ts';
import { alterConfigs, incrementalAlterConfigs } from './alter-configs.ts';
import { CLIENT_QUOTA_HANDLERS } from './client-quotas.ts';
import { CONTROLLER_HANDLERS } from './controller.ts';
import { createPartitions } from './create-partitions.ts';
import { createTopics } from './create-topics.ts';
import { DELEGATION_TOKEN_HANDLERS } from './delegation-tokens.ts';
import { deleteRecords } from './delete-records.ts';
import { deleteTopics } from './delete-topics.ts';
import { describeCluster } from './describe-cluster.ts';
import { describeConfigs } from './describe-configs.ts';
import { describeLogDirs } from './describe-log-dirs.ts';
import { describeTopicPartitions } from './describe-topic-partitions.ts';
import { listConfigResources } from './list-config-resources.ts';
import { REPLICA_HANDLERS } from './replicas.ts';
import { SCRAM_USER_HANDLERS } from './scram-users.ts';

export const ADMIN_HANDLERS: Handlers = {
  CreateTopics: createTopics,
  DeleteTopics: deleteTopics,
  CreatePartitions: createPartitions,
  DeleteRecords: deleteRecords,
  DescribeCluster: describeCluster,
  DescribeTopicPartitions: describeTopicPartitions,
  DescribeConfigs: describeConfigs,
  AlterConfigs: alterConfigs,
  IncrementalAlterConfigs: incrementalAlterConfigs,
  DescribeLogDirs: describeLogDirs,
  ListConfigResources: listConfigResources,
  ...ACL_HANDLERS,
  ...CLIENT_QUOTA_HANDLERS,
  ...SCRAM_USER_HANDLERS,
  ...DELEGATION_TOKEN_HANDLERS,
  ...REPLICA_HANDLERS,
  ...CONTROLLER_HANDLERS,
};
