const PASSED =
  'ack_deadline_seconds message_retention_duration retain_acked_messages filter enable_message_ordering enable_exactly_once_delivery';

const field = (name: string): string => `lookup(each.value, "${name}", null)`;
const ifGiven = (name: string, block: string): string => `${field(name)} == null ? [] : [{ ${block} }]`;

const subscriptions = (kind: string, destination: string): string => `
variable "${kind}_subscriptions" { default = [] }
resource "google_pubsub_subscription" "${kind}_subscriptions" {
  for_each = { for one in (var.create_subscriptions ? var.${kind}_subscriptions : []) : one.name => one }
  name     = each.key
  topic    = var.topic
  project  = var.project_id
  labels   = var.subscription_labels
  ${PASSED.split(' ')
    .map((name) => `${name} = ${field(name)}`)
    .join('\n')}
  expiration_policy  = ${ifGiven('expiration_policy', 'ttl = each.value.expiration_policy')}
  dead_letter_policy = ${ifGiven('dead_letter_topic', `dead_letter_topic = each.value.dead_letter_topic, max_delivery_attempts = ${field('max_delivery_attempts')}`)}
  retry_policy       = ${ifGiven('maximum_backoff', `maximum_backoff = each.value.maximum_backoff, minimum_backoff = ${field('minimum_backoff')}`)}
  ${destination}
}`;

const PUSH = `push_config {
    push_endpoint = each.value.push_endpoint
    oidc_token    = ${ifGiven('oidc_service_account_email', `service_account_email = each.value.oidc_service_account_email, audience = ${field('audience')}`)}
    no_wrapper    = tobool(${field('no_wrapper')}) == true ? [{ write_metadata = ${field('write_metadata')} }] : []
  }`;

/** What the registry module terraform-google-modules/pubsub creates, as far as messages are concerned. */
export const PUBSUB_MODULE = `
variable "create_topic" { default = true }
variable "create_subscriptions" { default = true }
resource "google_pubsub_schema" "schema" {
  count      = var.schema == null ? 0 : 1
  project    = var.project_id
  name       = var.schema.name
  type       = var.schema.type
  definition = var.schema.definition
}
resource "google_pubsub_topic" "topic" {
  count                      = var.create_topic ? 1 : 0
  project                    = var.project_id
  name                       = var.topic
  labels                     = var.topic_labels
  kms_key_name               = var.topic_kms_key_name
  message_retention_duration = var.topic_message_retention_duration
  schema_settings            = [for one in google_pubsub_schema.schema : { schema = one.id, encoding = lookup(var.schema, "encoding", null) }]
}
${subscriptions('pull', '')}
${subscriptions('push', PUSH)}
${subscriptions('bigquery', `bigquery_config { table = ${field('table')} }`)}
${subscriptions('cloud_storage', `cloud_storage_config { bucket = ${field('bucket')} }`)}
locals { subscriptions = concat(values(google_pubsub_subscription.push_subscriptions), values(google_pubsub_subscription.pull_subscriptions)) }
output "topic" { value = var.create_topic ? var.topic : "" }
output "id" { value = var.create_topic ? google_pubsub_topic.topic[0].id : "" }
output "subscription_names" { value = local.subscriptions[*].name }
output "subscription_paths" { value = local.subscriptions[*].id }
`;
