// The fields that an update mask may name.

export const MUTABLE_TOPIC_FIELDS: ReadonlySet<string> = new Set([
  'labels',
  'message_retention_duration',
  'message_storage_policy',
  'kms_key_name',
  'schema_settings',
  'ingestion_data_source_settings',
  'message_transforms',
]);

export const MUTABLE_SUBSCRIPTION_FIELDS: ReadonlySet<string> = new Set([
  'push_config',
  'bigquery_config',
  'cloud_storage_config',
  'bigtable_config',
  'ack_deadline_seconds',
  'retain_acked_messages',
  'message_retention_duration',
  'labels',
  'expiration_policy',
  'dead_letter_policy',
  'retry_policy',
  'enable_exactly_once_delivery',
  'message_transforms',
]);
