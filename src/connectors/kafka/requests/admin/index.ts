import type { Handlers } from '../../session/handler.js';
import { ACL_HANDLERS } from './acls.js';
import { alterConfigs, incrementalAlterConfigs } from './alter-configs.js';
import { CLIENT_QUOTA_HANDLERS } from './client-quotas.js';
import { CONTROLLER_HANDLERS } from './controller.js';
import { createPartitions } from './create-partitions.js';
import { createTopics } from './create-topics.js';
import { DELEGATION_TOKEN_HANDLERS } from './delegation-tokens.js';
import { deleteRecords } from './delete-records.js';
import { deleteTopics } from './delete-topics.js';
import { describeCluster } from './describe-cluster.js';
import { describeConfigs } from './describe-configs.js';
import { describeLogDirs } from './describe-log-dirs.js';
import { describeTopicPartitions } from './describe-topic-partitions.js';
import { listConfigResources } from './list-config-resources.js';
import { REPLICA_HANDLERS } from './replicas.js';
import { SCRAM_USER_HANDLERS } from './scram-users.js';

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
