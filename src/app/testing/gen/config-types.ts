// Generated from the settings by `npm run generate -- settings`. Do not edit.

/** The settings of a test broker, in the shape of polymq.yaml. docs/settings.md describes them. */
export interface TestBrokerConfig {
  readonly profile?: 'serve' | 'dev' | undefined;
  readonly host?: string | undefined;
  readonly api?:
    | {
        readonly port?: number | undefined;
      }
    | undefined;
  readonly requests?:
    | {
        readonly memoryMaxBytes?: number | undefined;
      }
    | undefined;
  readonly connections?:
    | {
        readonly memoryMaxBytes?: number | undefined;
      }
    | undefined;
  readonly io?:
    | {
        readonly threads?: number | undefined;
      }
    | undefined;
  readonly store?:
    | {
        readonly path?: string | undefined;
        readonly engine?: 'disk' | 'memory' | 'nats' | undefined;
        readonly sync?: 'always' | 'interval' | undefined;
        readonly syncIntervalMs?: number | undefined;
        readonly minFreeBytes?: number | undefined;
        readonly memoryMaxBytes?: number | undefined;
        readonly maxRetention?: number | undefined;
        readonly maxMessages?: number | undefined;
        readonly maxQueueSize?: number | undefined;
      }
    | undefined;
  readonly nats?:
    | {
        readonly url?: string | readonly string[] | undefined;
        readonly monitorUrl?: string | readonly string[] | undefined;
        readonly name?: string | undefined;
        readonly installation?: string | undefined;
        readonly requireExisting?: boolean | undefined;
        readonly replicas?: number | undefined;
        readonly partitions?: number | undefined;
        readonly initialNodes?: number | undefined;
        readonly inOrder?: boolean | undefined;
        readonly gateway?: boolean | undefined;
        readonly compression?: boolean | undefined;
        readonly maxBytes?: number | undefined;
        readonly leaseMs?: number | undefined;
        readonly user?: string | undefined;
        readonly password?: string | undefined;
        readonly token?: string | undefined;
        readonly credentialsFilename?: string | undefined;
        readonly nkeyFilename?: string | undefined;
        readonly caFilename?: string | undefined;
        readonly tlsHandshakeFirst?: boolean | undefined;
        readonly certFilename?: string | undefined;
        readonly keyFilename?: string | undefined;
        readonly keyPassphrase?: string | undefined;
        readonly keyPassphraseFilename?: string | undefined;
      }
    | undefined;
  readonly log?:
    | {
        readonly level?: 'debug' | 'info' | 'warn' | 'error' | 'silent' | undefined;
        readonly format?: 'auto' | 'json' | 'pretty' | undefined;
        readonly banner?: boolean | undefined;
        readonly relaxedSettings?: string | readonly string[] | undefined;
      }
    | undefined;
  readonly trace?:
    | {
        readonly enable?: boolean | undefined;
        readonly content?: boolean | undefined;
        readonly channels?: string | readonly string[] | undefined;
        readonly sampleRate?: number | undefined;
        readonly eventsMax?: number | undefined;
        readonly memoryMaxBytes?: number | undefined;
      }
    | undefined;
  readonly otel?:
    | {
        readonly exporterOtlpEndpoint?: string | undefined;
        readonly exporterOtlpTracesEndpoint?: string | undefined;
        readonly exporterOtlpProtocol?: string | undefined;
      }
    | undefined;
  readonly shutdown?:
    | {
        readonly graceMs?: number | undefined;
      }
    | undefined;
  readonly initScripts?:
    | {
        readonly path?: string | undefined;
        readonly optionalPaths?: string | readonly string[] | undefined;
        readonly timeoutSeconds?: number | undefined;
      }
    | undefined;
  readonly testApi?:
    | {
        readonly enable?: boolean | undefined;
      }
    | undefined;
  readonly strict?:
    | {
        readonly enable?: boolean | undefined;
        readonly points?: string | readonly string[] | undefined;
      }
    | undefined;
  readonly aliases?:
    | readonly {
        readonly alias?: string | undefined;
        readonly channel?: string | undefined;
      }[]
    | undefined;
  readonly routes?:
    | readonly {
        readonly name?: string | undefined;
        readonly from?: string | undefined;
        readonly to?: string | undefined;
        readonly filter?:
          | {
              readonly attributes?: Readonly<Record<string, unknown>> | undefined;
              readonly key?: unknown;
              readonly body?: unknown;
            }
          | undefined;
        readonly key?: string | undefined;
        readonly start?: string | undefined;
        readonly paused?: boolean | undefined;
        readonly keepTypes?: boolean | undefined;
        readonly encode?: boolean | undefined;
        readonly decode?: boolean | undefined;
        readonly standardJson?: boolean | undefined;
        readonly fromKind?: string | undefined;
        readonly toKind?: string | undefined;
      }[]
    | undefined;
  readonly security?:
    | {
        readonly certFilename?: string | undefined;
        readonly certData?: string | undefined;
        readonly keyFilename?: string | undefined;
        readonly keyData?: string | undefined;
        readonly keyPassphrase?: string | undefined;
        readonly keyPassphraseFilename?: string | undefined;
        readonly caFilename?: string | undefined;
        readonly caData?: string | undefined;
        readonly clientCert?: 'required' | 'optional' | undefined;
        readonly certIdentity?: boolean | undefined;
        readonly allowPlain?: boolean | undefined;
        readonly autoReload?: number | undefined;
        readonly auditLog?: boolean | undefined;
        readonly browserAllowedOrigins?: string | readonly string[] | undefined;
      }
    | undefined;
  readonly authentication?:
    | {
        readonly enable?: boolean | undefined;
        readonly users?:
          | readonly {
              readonly name?: string | undefined;
              readonly password?: string | undefined;
              readonly previousPassword?: string | undefined;
              readonly verifier?: string | undefined;
              readonly previousVerifier?: string | undefined;
              readonly admin?: boolean | undefined;
              readonly read?: readonly string[] | undefined;
              readonly write?: readonly string[] | undefined;
              readonly manage?: readonly string[] | undefined;
            }[]
          | undefined;
        readonly metrics?: boolean | undefined;
        readonly jwtAudience?: string | readonly string[] | undefined;
        readonly jwtIssuer?: string | undefined;
        readonly oidc?:
          | {
              readonly issuer?: string | undefined;
              readonly issuerAlias?: string | undefined;
              readonly tokenFilename?: string | undefined;
              readonly claim?: string | undefined;
              readonly groupsClaim?: string | undefined;
              readonly separateUsers?: boolean | undefined;
              readonly clientId?: string | undefined;
              readonly clientSecret?: string | undefined;
              readonly scopes?: string | undefined;
            }
          | undefined;
        readonly jwtConfig?:
          | {
              readonly key?: string | undefined;
              readonly filePath?: string | undefined;
              readonly signatureType?:
                | 'HS256'
                | 'HS384'
                | 'HS512'
                | 'RS256'
                | 'RS384'
                | 'RS512'
                | 'ES256'
                | 'ES384'
                | 'ES512'
                | undefined;
              readonly claim?: string | undefined;
            }
          | undefined;
      }
    | undefined;
  readonly authorization?:
    | {
        readonly enable?: boolean | undefined;
        readonly isolateUsers?: boolean | undefined;
        readonly policyData?: string | undefined;
        readonly filePath?: string | undefined;
        readonly autoReload?: number | undefined;
      }
    | undefined;
  readonly quotas?:
    | {
        readonly connections?: number | undefined;
        readonly messagesPerSecond?: number | undefined;
        readonly bytesPerSecond?: number | undefined;
        readonly users?:
          | readonly {
              readonly name?: string | undefined;
              readonly connections?: number | undefined;
              readonly messagesPerSecond?: number | undefined;
              readonly bytesPerSecond?: number | undefined;
            }[]
          | undefined;
        readonly storage?:
          | readonly {
              readonly name?: string | undefined;
              readonly channels?: readonly string[] | undefined;
              readonly bytes?: number | undefined;
            }[]
          | undefined;
      }
    | undefined;
  readonly grpc?:
    | {
        readonly enable?: boolean | undefined;
        readonly port?: number | undefined;
        readonly bodyLimit?: number | undefined;
        readonly subBuffSize?: number | undefined;
      }
    | undefined;
  readonly connectors?:
    | {
        readonly grpc?:
          | {
              readonly enable?: boolean | undefined;
              readonly port?: number | undefined;
              readonly bodyLimit?: number | undefined;
              readonly subBuffSize?: number | undefined;
            }
          | undefined;
        readonly rest?:
          | {
              readonly enable?: boolean | undefined;
              readonly port?: number | undefined;
              readonly bodyLimit?: number | undefined;
              readonly subBuffSize?: number | undefined;
              readonly corsAllowOrigins?: string | readonly string[] | undefined;
              readonly corsAllowMethods?: string | readonly string[] | undefined;
              readonly corsAllowHeaders?: string | readonly string[] | undefined;
              readonly corsExposeHeaders?: string | readonly string[] | undefined;
              readonly corsAllowCredentials?: boolean | undefined;
              readonly corsMaxAge?: number | undefined;
            }
          | undefined;
        readonly native?:
          | {
              readonly queues?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                      }
                  )[]
                | undefined;
              readonly logs?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                      }
                  )[]
                | undefined;
            }
          | undefined;
        readonly amqp10?:
          | {
              readonly enable?: boolean | undefined;
              readonly port?: number | undefined;
              readonly defaultDialect?: 'rabbitmq' | 'kubemq' | 'service-bus' | undefined;
              readonly defaultPattern?:
                | 'queues'
                | 'events'
                | 'events-store'
                | 'commands'
                | 'queries'
                | undefined;
              readonly maxFrameSize?: number | undefined;
              readonly maxMessageSize?: number | undefined;
              readonly sessionMax?: number | undefined;
              readonly maxConnections?: number | undefined;
              readonly idleTimeoutSeconds?: number | undefined;
              readonly maxUnsettledPerLink?: number | undefined;
              readonly defaultRpcTimeoutSeconds?: number | undefined;
              readonly rpcMaxPending?: number | undefined;
            }
          | undefined;
        readonly ce?:
          | {
              readonly enable?: boolean | undefined;
              readonly timeoutSeconds?: number | undefined;
              readonly maxSseIdleSeconds?: number | undefined;
              readonly maxSseConnections?: number | undefined;
            }
          | undefined;
        readonly aws?:
          | {
              readonly enable?: boolean | undefined;
              readonly port?: number | undefined;
              readonly extraPorts?: string | readonly string[] | undefined;
              readonly region?: string | undefined;
              readonly requestRegion?: boolean | undefined;
              readonly accountId?: string | undefined;
              readonly advertisedUrl?: string | undefined;
              readonly advertisedHost?: string | undefined;
              readonly snsCertUrlHost?: string | undefined;
              readonly queueUrlStyle?: 'off' | 'standard' | 'domain' | 'path' | 'dynamic' | undefined;
              readonly lenient?: boolean | undefined;
              readonly localstackEnable?: boolean | undefined;
              readonly localstackServices?: string | readonly string[] | undefined;
              readonly localstackEagerLoading?: boolean | undefined;
              readonly otherServicesUrl?: string | undefined;
              readonly otherServicesAccessKeyId?: string | undefined;
              readonly otherServicesSecretAccessKey?: string | undefined;
              readonly credentials?:
                | readonly {
                    readonly accessKeyId?: string | undefined;
                    readonly secretAccessKey?: string | undefined;
                  }[]
                | undefined;
              readonly webhookAllow?: string | readonly string[] | undefined;
              readonly webhookWarning?: boolean | undefined;
              readonly signQueueDeliveries?: boolean | undefined;
              readonly captureDeliveries?: boolean | undefined;
              readonly developerEndpoints?: boolean | undefined;
              readonly purgeWaitSeconds?: number | undefined;
              readonly recreateWaitSeconds?: number | undefined;
              readonly inFlightMax?: number | undefined;
              readonly connectionsMax?: number | undefined;
              readonly bodyBytesMax?: number | undefined;
              readonly queues?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly region?: string | undefined;
                        readonly accountId?: string | undefined;
                        readonly attributes?:
                          | {
                              readonly DelaySeconds?: string | number | boolean | undefined;
                              readonly MaximumMessageSize?: string | number | boolean | undefined;
                              readonly MessageRetentionPeriod?: string | number | boolean | undefined;
                              readonly ReceiveMessageWaitTimeSeconds?: string | number | boolean | undefined;
                              readonly VisibilityTimeout?: string | number | boolean | undefined;
                              readonly SqsManagedSseEnabled?: string | number | boolean | undefined;
                              readonly KmsMasterKeyId?: string | number | boolean | undefined;
                              readonly KmsDataKeyReusePeriodSeconds?: string | number | boolean | undefined;
                              readonly Policy?: unknown;
                              readonly RedrivePolicy?: unknown;
                              readonly RedriveAllowPolicy?: unknown;
                              readonly FifoQueue?: string | number | boolean | undefined;
                              readonly ContentBasedDeduplication?: string | number | boolean | undefined;
                              readonly DeduplicationScope?:
                                | 'queue'
                                | 'messageGroup'
                                | (string & {})
                                | undefined;
                              readonly FifoThroughputLimit?:
                                | 'perQueue'
                                | 'perMessageGroupId'
                                | (string & {})
                                | undefined;
                              readonly [name: string]: unknown;
                            }
                          | undefined;
                        readonly tags?: Readonly<Record<string, string | number | boolean>> | undefined;
                        readonly deadLetter?:
                          | {
                              readonly queue?: string | undefined;
                              readonly maxReceiveCount?: number | undefined;
                            }
                          | undefined;
                      }
                  )[]
                | undefined;
              readonly topics?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly region?: string | undefined;
                        readonly accountId?: string | undefined;
                        readonly attributes?:
                          | {
                              readonly DisplayName?: string | number | boolean | undefined;
                              readonly Policy?: unknown;
                              readonly DeliveryPolicy?: unknown;
                              readonly KmsMasterKeyId?: string | number | boolean | undefined;
                              readonly TracingConfig?: 'PassThrough' | 'Active' | (string & {}) | undefined;
                              readonly SignatureVersion?: string | number | boolean | undefined;
                              readonly FifoTopic?: string | number | boolean | undefined;
                              readonly ContentBasedDeduplication?: string | number | boolean | undefined;
                              readonly FifoThroughputScope?:
                                | 'Topic'
                                | 'MessageGroup'
                                | (string & {})
                                | undefined;
                              readonly ArchivePolicy?: unknown;
                              readonly [name: string]: unknown;
                            }
                          | undefined;
                        readonly tags?: Readonly<Record<string, string | number | boolean>> | undefined;
                        readonly subscriptions?:
                          | readonly (
                              | string
                              | {
                                  readonly queue?: string | undefined;
                                  readonly url?: string | undefined;
                                  readonly function?: string | undefined;
                                  readonly attributes?:
                                    | {
                                        readonly RawMessageDelivery?: string | number | boolean | undefined;
                                        readonly FilterPolicy?: unknown;
                                        readonly FilterPolicyScope?:
                                          | 'MessageAttributes'
                                          | 'MessageBody'
                                          | (string & {})
                                          | undefined;
                                        readonly RedrivePolicy?: unknown;
                                        readonly DeliveryPolicy?: unknown;
                                        readonly ReplayPolicy?: unknown;
                                        readonly [name: string]: unknown;
                                      }
                                    | undefined;
                                }
                            )[]
                          | undefined;
                      }
                  )[]
                | undefined;
              readonly buses?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly region?: string | undefined;
                        readonly accountId?: string | undefined;
                        readonly description?: string | undefined;
                        readonly tags?: Readonly<Record<string, string | number | boolean>> | undefined;
                        readonly rules?:
                          | readonly {
                              readonly name?: string | undefined;
                              readonly pattern?: unknown;
                              readonly schedule?: string | undefined;
                              readonly enabled?: boolean | undefined;
                              readonly description?: string | undefined;
                              readonly targets?:
                                | readonly (
                                    | string
                                    | {
                                        readonly id?: string | undefined;
                                        readonly queue?: string | undefined;
                                        readonly topic?: string | undefined;
                                        readonly function?: string | undefined;
                                        readonly bus?: string | undefined;
                                        readonly apiDestination?: string | undefined;
                                        readonly arn?: string | undefined;
                                        readonly input?: unknown;
                                        readonly inputPath?: string | undefined;
                                        readonly inputTransformer?:
                                          | {
                                              readonly paths?:
                                                | Readonly<Record<string, string | number | boolean>>
                                                | undefined;
                                              readonly template?: string | undefined;
                                            }
                                          | undefined;
                                        readonly messageGroupId?: string | undefined;
                                        readonly retry?:
                                          | {
                                              readonly maximumRetryAttempts?: number | undefined;
                                              readonly maximumEventAgeInSeconds?: number | undefined;
                                            }
                                          | undefined;
                                        readonly deadLetterQueue?: string | undefined;
                                        readonly http?:
                                          | {
                                              readonly pathValues?: readonly string[] | undefined;
                                              readonly headers?:
                                                | Readonly<Record<string, string | number | boolean>>
                                                | undefined;
                                              readonly query?:
                                                | Readonly<Record<string, string | number | boolean>>
                                                | undefined;
                                            }
                                          | undefined;
                                      }
                                  )[]
                                | undefined;
                              readonly tags?: Readonly<Record<string, string | number | boolean>> | undefined;
                            }[]
                          | undefined;
                        readonly archives?:
                          | readonly (
                              | string
                              | {
                                  readonly name?: string | undefined;
                                  readonly pattern?: unknown;
                                  readonly retentionDays?: number | undefined;
                                  readonly description?: string | undefined;
                                }
                            )[]
                          | undefined;
                      }
                  )[]
                | undefined;
              readonly apiDestinations?:
                | readonly {
                    readonly name?: string | undefined;
                    readonly region?: string | undefined;
                    readonly accountId?: string | undefined;
                    readonly url?: string | undefined;
                    readonly method?: string | undefined;
                    readonly ratePerSecond?: number | undefined;
                    readonly description?: string | undefined;
                    readonly auth?:
                      | {
                          readonly basic?:
                            | {
                                readonly username?: string | undefined;
                                readonly password?: string | undefined;
                              }
                            | undefined;
                          readonly apiKey?:
                            | {
                                readonly name?: string | undefined;
                                readonly value?: string | undefined;
                              }
                            | undefined;
                          readonly oauth?:
                            | {
                                readonly url?: string | undefined;
                                readonly clientId?: string | undefined;
                                readonly clientSecret?: string | undefined;
                                readonly body?:
                                  | Readonly<Record<string, string | number | boolean>>
                                  | undefined;
                              }
                            | undefined;
                        }
                      | undefined;
                  }[]
                | undefined;
              readonly scheduleGroups?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly region?: string | undefined;
                        readonly accountId?: string | undefined;
                        readonly tags?: Readonly<Record<string, string | number | boolean>> | undefined;
                      }
                  )[]
                | undefined;
              readonly schedules?:
                | readonly {
                    readonly name?: string | undefined;
                    readonly region?: string | undefined;
                    readonly accountId?: string | undefined;
                    readonly expression?: string | undefined;
                    readonly target?:
                      | string
                      | {
                          readonly queue?: string | undefined;
                          readonly topic?: string | undefined;
                          readonly function?: string | undefined;
                          readonly bus?: string | undefined;
                          readonly arn?: string | undefined;
                          readonly input?: unknown;
                          readonly messageGroupId?: string | undefined;
                          readonly source?: string | undefined;
                          readonly detailType?: string | undefined;
                          readonly retry?:
                            | {
                                readonly maximumRetryAttempts?: number | undefined;
                                readonly maximumEventAgeInSeconds?: number | undefined;
                              }
                            | undefined;
                          readonly deadLetterQueue?: string | undefined;
                        }
                      | undefined;
                    readonly group?: string | undefined;
                    readonly timezone?: string | undefined;
                    readonly start?: string | undefined;
                    readonly end?: string | undefined;
                    readonly flexibleWindowMinutes?: number | undefined;
                    readonly enabled?: boolean | undefined;
                    readonly description?: string | undefined;
                  }[]
                | undefined;
            }
          | undefined;
        readonly gcp?:
          | {
              readonly enable?: boolean | undefined;
              readonly enableReflection?: boolean | undefined;
            }
          | undefined;
        readonly pubSub?:
          | {
              readonly port?: number | undefined;
              readonly extraPorts?: string | readonly string[] | undefined;
              readonly emulatorControls?: boolean | undefined;
              readonly advertisedEndpoint?: string | undefined;
              readonly defaultProject?: string | undefined;
              readonly maxMessageBytes?: number | undefined;
              readonly defaultAckDeadlineSeconds?: number | undefined;
              readonly maxOutstandingMessages?: number | undefined;
              readonly maxInflightPerSubscription?: number | undefined;
              readonly maxConcurrentPolls?: number | undefined;
              readonly pushAllow?: string | readonly string[] | undefined;
              readonly pushAllowHttp?: boolean | undefined;
              readonly pushFormat?: 'pubsub' | 'cloudevents' | undefined;
              readonly acceptExports?: boolean | undefined;
              readonly maxSeekReplay?: number | undefined;
              readonly keepAcked?: boolean | undefined;
              readonly streamCloseSeconds?: number | undefined;
              readonly transforms?: boolean | undefined;
              readonly projects?: readonly string[] | undefined;
              readonly schemas?:
                | readonly {
                    readonly name?: string | undefined;
                    readonly project?: string | undefined;
                    readonly type?: 'AVRO' | 'PROTOCOL_BUFFER' | undefined;
                    readonly definition?: string | undefined;
                  }[]
                | undefined;
              readonly topics?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | number | boolean | undefined;
                        readonly labels?: Readonly<Record<string, string | number | boolean>> | undefined;
                        readonly tags?: Readonly<Record<string, string | number | boolean>> | undefined;
                        readonly messageRetentionDuration?: string | number | boolean | undefined;
                        readonly messageTransforms?:
                          | readonly {
                              readonly javascriptUdf?:
                                | {
                                    readonly functionName?: string | number | boolean | undefined;
                                    readonly code?: string | number | boolean | undefined;
                                    readonly function_name?: string | number | boolean | undefined;
                                    readonly [name: string]: unknown;
                                  }
                                | undefined;
                              readonly enabled?: string | number | boolean | undefined;
                              readonly disabled?: string | number | boolean | undefined;
                              readonly javascript_udf?:
                                | {
                                    readonly functionName?: string | number | boolean | undefined;
                                    readonly code?: string | number | boolean | undefined;
                                    readonly function_name?: string | number | boolean | undefined;
                                    readonly [name: string]: unknown;
                                  }
                                | undefined;
                              readonly [name: string]: unknown;
                            }[]
                          | undefined;
                        readonly kmsKeyName?: string | number | boolean | undefined;
                        readonly messageStoragePolicy?:
                          | {
                              readonly allowedPersistenceRegions?: readonly string[] | undefined;
                              readonly enforceInTransit?: string | number | boolean | undefined;
                              readonly allowed_persistence_regions?: readonly string[] | undefined;
                              readonly enforce_in_transit?: string | number | boolean | undefined;
                              readonly [name: string]: unknown;
                            }
                          | undefined;
                        readonly schemaSettings?:
                          | {
                              readonly schema?: string | number | boolean | undefined;
                              readonly encoding?: 'JSON' | 'BINARY' | (string & {}) | undefined;
                              readonly firstRevisionId?: string | number | boolean | undefined;
                              readonly lastRevisionId?: string | number | boolean | undefined;
                              readonly first_revision_id?: string | number | boolean | undefined;
                              readonly last_revision_id?: string | number | boolean | undefined;
                              readonly [name: string]: unknown;
                            }
                          | undefined;
                        readonly message_retention_duration?: string | number | boolean | undefined;
                        readonly message_transforms?:
                          | readonly {
                              readonly javascriptUdf?:
                                | {
                                    readonly functionName?: string | number | boolean | undefined;
                                    readonly code?: string | number | boolean | undefined;
                                    readonly function_name?: string | number | boolean | undefined;
                                    readonly [name: string]: unknown;
                                  }
                                | undefined;
                              readonly enabled?: string | number | boolean | undefined;
                              readonly disabled?: string | number | boolean | undefined;
                              readonly javascript_udf?:
                                | {
                                    readonly functionName?: string | number | boolean | undefined;
                                    readonly code?: string | number | boolean | undefined;
                                    readonly function_name?: string | number | boolean | undefined;
                                    readonly [name: string]: unknown;
                                  }
                                | undefined;
                              readonly [name: string]: unknown;
                            }[]
                          | undefined;
                        readonly kms_key_name?: string | number | boolean | undefined;
                        readonly message_storage_policy?:
                          | {
                              readonly allowedPersistenceRegions?: readonly string[] | undefined;
                              readonly enforceInTransit?: string | number | boolean | undefined;
                              readonly allowed_persistence_regions?: readonly string[] | undefined;
                              readonly enforce_in_transit?: string | number | boolean | undefined;
                              readonly [name: string]: unknown;
                            }
                          | undefined;
                        readonly schema_settings?:
                          | {
                              readonly schema?: string | number | boolean | undefined;
                              readonly encoding?: 'JSON' | 'BINARY' | (string & {}) | undefined;
                              readonly firstRevisionId?: string | number | boolean | undefined;
                              readonly lastRevisionId?: string | number | boolean | undefined;
                              readonly first_revision_id?: string | number | boolean | undefined;
                              readonly last_revision_id?: string | number | boolean | undefined;
                              readonly [name: string]: unknown;
                            }
                          | undefined;
                        readonly [name: string]: unknown;
                      }
                  )[]
                | undefined;
              readonly subscriptions?:
                | readonly {
                    readonly name?: string | number | boolean | undefined;
                    readonly labels?: Readonly<Record<string, string | number | boolean>> | undefined;
                    readonly tags?: Readonly<Record<string, string | number | boolean>> | undefined;
                    readonly messageRetentionDuration?: string | number | boolean | undefined;
                    readonly messageTransforms?:
                      | readonly {
                          readonly javascriptUdf?:
                            | {
                                readonly functionName?: string | number | boolean | undefined;
                                readonly code?: string | number | boolean | undefined;
                                readonly function_name?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly enabled?: string | number | boolean | undefined;
                          readonly disabled?: string | number | boolean | undefined;
                          readonly javascript_udf?:
                            | {
                                readonly functionName?: string | number | boolean | undefined;
                                readonly code?: string | number | boolean | undefined;
                                readonly function_name?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly [name: string]: unknown;
                        }[]
                      | undefined;
                    readonly topic?: string | number | boolean | undefined;
                    readonly pushConfig?:
                      | {
                          readonly pushEndpoint?: string | number | boolean | undefined;
                          readonly attributes?:
                            | Readonly<Record<string, string | number | boolean>>
                            | undefined;
                          readonly oidcToken?:
                            | {
                                readonly serviceAccountEmail?: string | number | boolean | undefined;
                                readonly audience?: string | number | boolean | undefined;
                                readonly service_account_email?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly noWrapper?:
                            | {
                                readonly writeMetadata?: string | number | boolean | undefined;
                                readonly write_metadata?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly push_endpoint?: string | number | boolean | undefined;
                          readonly oidc_token?:
                            | {
                                readonly serviceAccountEmail?: string | number | boolean | undefined;
                                readonly audience?: string | number | boolean | undefined;
                                readonly service_account_email?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly no_wrapper?:
                            | {
                                readonly writeMetadata?: string | number | boolean | undefined;
                                readonly write_metadata?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly [name: string]: unknown;
                        }
                      | undefined;
                    readonly ackDeadlineSeconds?: string | number | boolean | undefined;
                    readonly retainAckedMessages?: string | number | boolean | undefined;
                    readonly enableMessageOrdering?: string | number | boolean | undefined;
                    readonly enableExactlyOnceDelivery?: string | number | boolean | undefined;
                    readonly expirationPolicy?:
                      | {
                          readonly ttl?: string | number | boolean | undefined;
                          readonly [name: string]: unknown;
                        }
                      | undefined;
                    readonly filter?: string | number | boolean | undefined;
                    readonly deadLetterPolicy?:
                      | {
                          readonly deadLetterTopic?: string | number | boolean | undefined;
                          readonly maxDeliveryAttempts?: string | number | boolean | undefined;
                          readonly dead_letter_topic?: string | number | boolean | undefined;
                          readonly max_delivery_attempts?: string | number | boolean | undefined;
                          readonly [name: string]: unknown;
                        }
                      | undefined;
                    readonly retryPolicy?:
                      | {
                          readonly minimumBackoff?: string | number | boolean | undefined;
                          readonly maximumBackoff?: string | number | boolean | undefined;
                          readonly minimum_backoff?: string | number | boolean | undefined;
                          readonly maximum_backoff?: string | number | boolean | undefined;
                          readonly [name: string]: unknown;
                        }
                      | undefined;
                    readonly detached?: string | number | boolean | undefined;
                    readonly topicMessageRetentionDuration?: string | number | boolean | undefined;
                    readonly message_retention_duration?: string | number | boolean | undefined;
                    readonly message_transforms?:
                      | readonly {
                          readonly javascriptUdf?:
                            | {
                                readonly functionName?: string | number | boolean | undefined;
                                readonly code?: string | number | boolean | undefined;
                                readonly function_name?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly enabled?: string | number | boolean | undefined;
                          readonly disabled?: string | number | boolean | undefined;
                          readonly javascript_udf?:
                            | {
                                readonly functionName?: string | number | boolean | undefined;
                                readonly code?: string | number | boolean | undefined;
                                readonly function_name?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly [name: string]: unknown;
                        }[]
                      | undefined;
                    readonly push_config?:
                      | {
                          readonly pushEndpoint?: string | number | boolean | undefined;
                          readonly attributes?:
                            | Readonly<Record<string, string | number | boolean>>
                            | undefined;
                          readonly oidcToken?:
                            | {
                                readonly serviceAccountEmail?: string | number | boolean | undefined;
                                readonly audience?: string | number | boolean | undefined;
                                readonly service_account_email?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly noWrapper?:
                            | {
                                readonly writeMetadata?: string | number | boolean | undefined;
                                readonly write_metadata?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly push_endpoint?: string | number | boolean | undefined;
                          readonly oidc_token?:
                            | {
                                readonly serviceAccountEmail?: string | number | boolean | undefined;
                                readonly audience?: string | number | boolean | undefined;
                                readonly service_account_email?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly no_wrapper?:
                            | {
                                readonly writeMetadata?: string | number | boolean | undefined;
                                readonly write_metadata?: string | number | boolean | undefined;
                                readonly [name: string]: unknown;
                              }
                            | undefined;
                          readonly [name: string]: unknown;
                        }
                      | undefined;
                    readonly ack_deadline_seconds?: string | number | boolean | undefined;
                    readonly retain_acked_messages?: string | number | boolean | undefined;
                    readonly enable_message_ordering?: string | number | boolean | undefined;
                    readonly enable_exactly_once_delivery?: string | number | boolean | undefined;
                    readonly expiration_policy?:
                      | {
                          readonly ttl?: string | number | boolean | undefined;
                          readonly [name: string]: unknown;
                        }
                      | undefined;
                    readonly dead_letter_policy?:
                      | {
                          readonly deadLetterTopic?: string | number | boolean | undefined;
                          readonly maxDeliveryAttempts?: string | number | boolean | undefined;
                          readonly dead_letter_topic?: string | number | boolean | undefined;
                          readonly max_delivery_attempts?: string | number | boolean | undefined;
                          readonly [name: string]: unknown;
                        }
                      | undefined;
                    readonly retry_policy?:
                      | {
                          readonly minimumBackoff?: string | number | boolean | undefined;
                          readonly maximumBackoff?: string | number | boolean | undefined;
                          readonly minimum_backoff?: string | number | boolean | undefined;
                          readonly maximum_backoff?: string | number | boolean | undefined;
                          readonly [name: string]: unknown;
                        }
                      | undefined;
                    readonly topic_message_retention_duration?: string | number | boolean | undefined;
                    readonly [name: string]: unknown;
                  }[]
                | undefined;
            }
          | undefined;
        readonly amqp?:
          | {
              readonly enable?: boolean | undefined;
              readonly amqp10Enable?: boolean | undefined;
              readonly port?: number | undefined;
              readonly tlsPort?: number | undefined;
              readonly maxFrameSize?: number | undefined;
              readonly channelMax?: number | undefined;
              readonly maxConnections?: number | undefined;
              readonly heartbeatSeconds?: number | undefined;
              readonly maxMessageSize?: number | undefined;
              readonly defaultVhost?: string | undefined;
              readonly maxUnacked?: number | undefined;
              readonly strictNames?: boolean | undefined;
              readonly maxPendingBytes?: number | undefined;
              readonly users?:
                | readonly {
                    readonly name?: string | undefined;
                    readonly password?: string | undefined;
                  }[]
                | undefined;
              readonly initialUser?: string | undefined;
              readonly initialPassword?: string | undefined;
              readonly initialVhost?: string | undefined;
              readonly consumerTimeoutMs?: number | undefined;
              readonly managementEnable?: boolean | undefined;
              readonly managementPort?: number | undefined;
              readonly rabbitmqMetrics?: 'off' | 'aggregated' | 'per-object' | 'detailed' | undefined;
              readonly definitionsFile?: string | undefined;
              readonly definitions?: string | undefined;
              readonly guestLoopbackOnly?: boolean | undefined;
              readonly shovelAllow?: string | readonly string[] | undefined;
              readonly spreadVhosts?: string | readonly string[] | undefined;
              readonly webSocketEnable?: boolean | undefined;
              readonly webSocketPort?: number | undefined;
              readonly serverProduct?: string | undefined;
              readonly serverCapabilities?: string | readonly string[] | undefined;
              readonly rabbitmqVersion?: '3.13' | '4.0' | '4.1' | '4.2' | '4.3' | '4.4' | undefined;
              readonly serverVersion?: string | undefined;
              readonly defaultQueueType?: 'classic' | 'quorum' | 'stream' | undefined;
              readonly quorumDeliveryLimit?: number | undefined;
              readonly rabbitmq4Strict?: boolean | undefined;
              readonly inlineDefinitions?: readonly Readonly<Record<string, unknown>>[] | undefined;
              readonly exchanges?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly vhost?: string | undefined;
                        readonly type?:
                          | 'direct'
                          | 'fanout'
                          | 'topic'
                          | 'headers'
                          | 'x-consistent-hash'
                          | 'x-modulus-hash'
                          | 'x-delayed-message'
                          | (string & {})
                          | undefined;
                        readonly durable?: boolean | undefined;
                        readonly autoDelete?: boolean | undefined;
                        readonly internal?: boolean | undefined;
                        readonly arguments?:
                          | {
                              readonly 'alternate-exchange'?: string | number | boolean | undefined;
                              readonly 'x-delayed-type'?:
                                | 'direct'
                                | 'fanout'
                                | 'topic'
                                | 'headers'
                                | 'x-consistent-hash'
                                | 'x-modulus-hash'
                                | 'x-delayed-message'
                                | (string & {})
                                | undefined;
                              readonly [name: string]: unknown;
                            }
                          | undefined;
                      }
                  )[]
                | undefined;
              readonly queues?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly vhost?: string | undefined;
                        readonly durable?: boolean | undefined;
                        readonly autoDelete?: boolean | undefined;
                        readonly arguments?:
                          | {
                              readonly 'x-consumer-timeout'?: string | number | boolean | undefined;
                              readonly 'x-dead-letter-exchange'?: string | number | boolean | undefined;
                              readonly 'x-dead-letter-routing-key'?: string | number | boolean | undefined;
                              readonly 'x-delivery-limit'?: string | number | boolean | undefined;
                              readonly 'x-expires'?: string | number | boolean | undefined;
                              readonly 'x-group-header'?: string | number | boolean | undefined;
                              readonly 'x-group-mode'?: 'ordered' | 'fair' | (string & {}) | undefined;
                              readonly 'x-max-age'?: string | number | boolean | undefined;
                              readonly 'x-max-length'?: string | number | boolean | undefined;
                              readonly 'x-max-length-bytes'?: string | number | boolean | undefined;
                              readonly 'x-max-priority'?: string | number | boolean | undefined;
                              readonly 'x-message-ttl'?: string | number | boolean | undefined;
                              readonly 'x-overflow'?:
                                | 'drop-head'
                                | 'reject-publish'
                                | 'reject-publish-dlx'
                                | (string & {})
                                | undefined;
                              readonly 'x-queue-mode'?: 'default' | 'lazy' | (string & {}) | undefined;
                              readonly 'x-queue-type'?:
                                | 'classic'
                                | 'quorum'
                                | 'stream'
                                | (string & {})
                                | undefined;
                              readonly 'x-queue-version'?: string | number | boolean | undefined;
                              readonly 'x-single-active-consumer'?: string | number | boolean | undefined;
                              readonly 'x-stream-initial-offset'?: string | number | boolean | undefined;
                              readonly 'x-stream-max-segment-size-bytes'?:
                                | string
                                | number
                                | boolean
                                | undefined;
                              readonly [name: string]: unknown;
                            }
                          | undefined;
                      }
                  )[]
                | undefined;
              readonly bindings?:
                | readonly {
                    readonly source?: string | undefined;
                    readonly destination?: string | undefined;
                    readonly destinationType?: 'queue' | 'exchange' | undefined;
                    readonly vhost?: string | undefined;
                    readonly routingKey?: string | undefined;
                    readonly arguments?:
                      | {
                          readonly 'x-match'?:
                            | 'all'
                            | 'any'
                            | 'all-with-x'
                            | 'any-with-x'
                            | (string & {})
                            | undefined;
                          readonly [name: string]: unknown;
                        }
                      | undefined;
                  }[]
                | undefined;
            }
          | undefined;
        readonly stomp?:
          | {
              readonly enable?: boolean | undefined;
              readonly port?: number | undefined;
              readonly tlsPort?: number | undefined;
              readonly webSocketEnable?: boolean | undefined;
              readonly webSocketPort?: number | undefined;
              readonly webSocketFrames?: 'text' | 'binary' | undefined;
              readonly maxConnections?: number | undefined;
              readonly defaultUser?: string | undefined;
              readonly defaultPassword?: string | undefined;
              readonly defaultVhost?: string | undefined;
              readonly topicExchange?: string | undefined;
            }
          | undefined;
        readonly kafka?:
          | {
              readonly enable?: boolean | undefined;
              readonly port?: number | undefined;
              readonly tlsPort?: number | undefined;
              readonly advertisedHost?: string | undefined;
              readonly advertisedPort?: number | undefined;
              readonly advertisedTlsPort?: number | undefined;
              readonly publishedHost?: string | undefined;
              readonly listeners?:
                | readonly {
                    readonly name?: string | undefined;
                    readonly port?: number | undefined;
                    readonly protocol?: 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL' | undefined;
                    readonly tls?: boolean | undefined;
                    readonly advertisedHost?: string | undefined;
                    readonly advertisedPort?: number | undefined;
                    readonly optional?: boolean | undefined;
                    readonly knownUsersOnly?: boolean | undefined;
                  }[]
                | undefined;
              readonly nodeId?: number | undefined;
              readonly clusterId?: string | undefined;
              readonly maxConnections?: number | undefined;
              readonly maxTopics?: number | undefined;
              readonly maxPartitions?: number | undefined;
              readonly maxRequestBytes?: number | undefined;
              readonly maxMessageBytes?: number | undefined;
              readonly autoCreateTopicsEnable?: boolean | undefined;
              readonly numPartitions?: number | undefined;
              readonly retentionMs?: number | undefined;
              readonly maxGroups?: number | undefined;
              readonly groupInitialRebalanceDelayMs?: number | undefined;
              readonly groupMinSessionTimeoutMs?: number | undefined;
              readonly groupMaxSessionTimeoutMs?: number | undefined;
              readonly groupConsumerHeartbeatIntervalMs?: number | undefined;
              readonly groupConsumerSessionTimeoutMs?: number | undefined;
              readonly offsetsRetentionMs?: number | undefined;
              readonly externalSchemaRegistry?:
                | {
                    readonly url?: string | undefined;
                    readonly user?: string | undefined;
                    readonly password?: string | undefined;
                    readonly token?: string | undefined;
                    readonly timeoutMs?: number | undefined;
                  }
                | undefined;
              readonly users?:
                | readonly {
                    readonly name?: string | undefined;
                    readonly password?: string | undefined;
                  }[]
                | undefined;
              readonly authorizer?: boolean | undefined;
              readonly superUsers?: string | undefined;
              readonly allowEveryoneIfNoAclFound?: boolean | undefined;
              readonly connectionsMaxReauthMs?: number | undefined;
              readonly transactionMaxTimeoutMs?: number | undefined;
              readonly transactionalIdExpirationMs?: number | undefined;
              readonly topics?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly partitions?: number | undefined;
                        readonly configs?: Readonly<Record<string, unknown>> | undefined;
                      }
                  )[]
                | undefined;
              readonly groups?:
                | readonly {
                    readonly name?: string | undefined;
                    readonly configs?: Readonly<Record<string, unknown>> | undefined;
                  }[]
                | undefined;
              readonly acls?:
                | readonly {
                    readonly principal?: string | undefined;
                    readonly resourceType?:
                      | 'topic'
                      | 'group'
                      | 'cluster'
                      | 'transaction'
                      | 'delegation-token'
                      | 'user'
                      | undefined;
                    readonly resourceName?: string | undefined;
                    readonly patternType?: 'literal' | 'prefixed' | undefined;
                    readonly host?: string | undefined;
                    readonly allow?:
                      | readonly (
                          | 'All'
                          | 'Read'
                          | 'Write'
                          | 'Create'
                          | 'Delete'
                          | 'Alter'
                          | 'Describe'
                          | 'ClusterAction'
                          | 'DescribeConfigs'
                          | 'AlterConfigs'
                          | 'IdempotentWrite'
                          | 'CreateTokens'
                          | 'DescribeTokens'
                          | 'TwoPhaseCommit'
                        )[]
                      | undefined;
                    readonly deny?:
                      | readonly (
                          | 'All'
                          | 'Read'
                          | 'Write'
                          | 'Create'
                          | 'Delete'
                          | 'Alter'
                          | 'Describe'
                          | 'ClusterAction'
                          | 'DescribeConfigs'
                          | 'AlterConfigs'
                          | 'IdempotentWrite'
                          | 'CreateTokens'
                          | 'DescribeTokens'
                          | 'TwoPhaseCommit'
                        )[]
                      | undefined;
                    readonly optional?: boolean | undefined;
                  }[]
                | undefined;
              readonly quotas?:
                | readonly {
                    readonly user?: string | undefined;
                    readonly clientId?: string | undefined;
                    readonly producerByteRate?: number | undefined;
                    readonly consumerByteRate?: number | undefined;
                    readonly optional?: boolean | undefined;
                  }[]
                | undefined;
              readonly schemaRegistryEnable?: boolean | undefined;
              readonly schemaRegistryPort?: number | undefined;
              readonly maxSchemas?: number | undefined;
              readonly subjects?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly file?: string | undefined;
                        readonly schema?: string | undefined;
                        readonly type?: 'AVRO' | 'JSON' | 'PROTOBUF' | undefined;
                        readonly compatibility?:
                          | 'NONE'
                          | 'BACKWARD'
                          | 'BACKWARD_TRANSITIVE'
                          | 'FORWARD'
                          | 'FORWARD_TRANSITIVE'
                          | 'FULL'
                          | 'FULL_TRANSITIVE'
                          | undefined;
                        readonly references?:
                          | readonly {
                              readonly name?: string | undefined;
                              readonly subject?: string | undefined;
                              readonly version?: number | undefined;
                            }[]
                          | undefined;
                      }
                  )[]
                | undefined;
            }
          | undefined;
        readonly serviceBus?:
          | {
              readonly enable?: boolean | undefined;
              readonly port?: number | undefined;
              readonly keys?:
                | readonly {
                    readonly name?: string | undefined;
                    readonly key?: string | undefined;
                    readonly rights?: readonly ('Send' | 'Listen' | 'Manage')[] | undefined;
                  }[]
                | undefined;
              readonly maxConnections?: number | undefined;
              readonly maxEntities?: number | undefined;
              readonly maxSubscriptions?: number | undefined;
              readonly maxMessageKilobytes?: number | undefined;
              readonly queues?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly status?:
                          | 'Active'
                          | 'Disabled'
                          | 'SendDisabled'
                          | 'ReceiveDisabled'
                          | undefined;
                        readonly defaultMessageTimeToLive?: string | undefined;
                        readonly autoDeleteOnIdle?: string | undefined;
                        readonly enableBatchedOperations?: boolean | undefined;
                        readonly userMetadata?: string | undefined;
                        readonly requiresDuplicateDetection?: boolean | undefined;
                        readonly duplicateDetectionHistoryTimeWindow?: string | undefined;
                        readonly maxSizeInMegabytes?: number | undefined;
                        readonly maxMessageSizeInKilobytes?: number | undefined;
                        readonly enablePartitioning?: boolean | undefined;
                        readonly enableExpress?: boolean | undefined;
                        readonly lockDuration?: string | undefined;
                        readonly maxDeliveryCount?: number | undefined;
                        readonly requiresSession?: boolean | undefined;
                        readonly deadLetteringOnMessageExpiration?: boolean | undefined;
                        readonly forwardTo?: string | undefined;
                        readonly forwardDeadLetteredMessagesTo?: string | undefined;
                      }
                  )[]
                | undefined;
              readonly topics?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly status?:
                          | 'Active'
                          | 'Disabled'
                          | 'SendDisabled'
                          | 'ReceiveDisabled'
                          | undefined;
                        readonly defaultMessageTimeToLive?: string | undefined;
                        readonly autoDeleteOnIdle?: string | undefined;
                        readonly enableBatchedOperations?: boolean | undefined;
                        readonly userMetadata?: string | undefined;
                        readonly requiresDuplicateDetection?: boolean | undefined;
                        readonly duplicateDetectionHistoryTimeWindow?: string | undefined;
                        readonly maxSizeInMegabytes?: number | undefined;
                        readonly maxMessageSizeInKilobytes?: number | undefined;
                        readonly enablePartitioning?: boolean | undefined;
                        readonly enableExpress?: boolean | undefined;
                        readonly supportOrdering?: boolean | undefined;
                      }
                  )[]
                | undefined;
              readonly subscriptions?:
                | readonly {
                    readonly topic?: string | undefined;
                    readonly name?: string | undefined;
                    readonly status?: 'Active' | 'Disabled' | 'SendDisabled' | 'ReceiveDisabled' | undefined;
                    readonly defaultMessageTimeToLive?: string | undefined;
                    readonly autoDeleteOnIdle?: string | undefined;
                    readonly enableBatchedOperations?: boolean | undefined;
                    readonly userMetadata?: string | undefined;
                    readonly lockDuration?: string | undefined;
                    readonly maxDeliveryCount?: number | undefined;
                    readonly requiresSession?: boolean | undefined;
                    readonly deadLetteringOnMessageExpiration?: boolean | undefined;
                    readonly forwardTo?: string | undefined;
                    readonly forwardDeadLetteredMessagesTo?: string | undefined;
                    readonly deadLetteringOnFilterEvaluationExceptions?: boolean | undefined;
                    readonly rules?:
                      | readonly {
                          readonly name?: string | undefined;
                          readonly sqlFilter?: string | undefined;
                          readonly correlationFilter?:
                            | {
                                readonly correlationId?: string | undefined;
                                readonly messageId?: string | undefined;
                                readonly to?: string | undefined;
                                readonly replyTo?: string | undefined;
                                readonly label?: string | undefined;
                                readonly sessionId?: string | undefined;
                                readonly replyToSessionId?: string | undefined;
                                readonly contentType?: string | undefined;
                                readonly properties?: Readonly<Record<string, unknown>> | undefined;
                              }
                            | undefined;
                          readonly action?: string | undefined;
                        }[]
                      | undefined;
                  }[]
                | undefined;
            }
          | undefined;
        readonly mqtt?:
          | {
              readonly enable?: boolean | undefined;
              readonly port?: number | undefined;
              readonly tlsPort?: number | undefined;
              readonly wsEnable?: boolean | undefined;
              readonly wsPort?: number | undefined;
              readonly users?:
                | readonly {
                    readonly name?: string | undefined;
                    readonly password?: string | undefined;
                  }[]
                | undefined;
              readonly maxConnections?: number | undefined;
              readonly maxSessions?: number | undefined;
              readonly maxSubscriptions?: number | undefined;
              readonly maxQueuedMessages?: number | undefined;
              readonly maxQueuedBytes?: number | undefined;
              readonly maxBufferedBytes?: number | undefined;
              readonly maxRetainedMessages?: number | undefined;
              readonly maxRetainedBytes?: number | undefined;
              readonly capabilities?:
                | {
                    readonly maxPacketSizeBytes?: number | undefined;
                    readonly receiveMaximum?: number | undefined;
                    readonly maxInflight?: number | undefined;
                    readonly topicAliasMaximum?: number | undefined;
                    readonly maxKeepAliveSeconds?: number | undefined;
                    readonly maxSessionExpirySeconds?: number | undefined;
                    readonly maxMessageExpirySeconds?: number | undefined;
                  }
                | undefined;
              readonly exchange?: string | undefined;
              readonly vhost?: string | undefined;
              readonly mapping?: 'standard' | 'kubemq' | undefined;
              readonly defaultPattern?: 'events' | 'store' | 'none' | 'mqtt' | undefined;
              readonly subBuffSize?: number | undefined;
              readonly queueAckTimeoutSeconds?: number | undefined;
              readonly rpcTimeoutSeconds?: number | undefined;
              readonly rpcMaxPending?: number | undefined;
              readonly sessions?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly subscriptions?:
                          | readonly {
                              readonly filter?: string | undefined;
                              readonly qos?: number | undefined;
                            }[]
                          | undefined;
                        readonly expirySeconds?: number | undefined;
                        readonly user?: string | undefined;
                      }
                  )[]
                | undefined;
              readonly sharedSubscriptions?:
                | readonly {
                    readonly name?: string | undefined;
                    readonly filter?: string | undefined;
                  }[]
                | undefined;
              readonly retained?:
                | readonly (
                    | string
                    | {
                        readonly name?: string | undefined;
                        readonly payload?: string | undefined;
                        readonly payloadBase64?: string | undefined;
                        readonly qos?: number | undefined;
                        readonly contentType?: string | undefined;
                        readonly userProperties?:
                          | Readonly<Record<string, string | number | boolean>>
                          | undefined;
                      }
                  )[]
                | undefined;
            }
          | undefined;
      }
    | undefined;
  readonly rest?:
    | {
        readonly enable?: boolean | undefined;
        readonly port?: number | undefined;
        readonly bodyLimit?: number | undefined;
        readonly subBuffSize?: number | undefined;
        readonly corsAllowOrigins?: string | readonly string[] | undefined;
        readonly corsAllowMethods?: string | readonly string[] | undefined;
        readonly corsAllowHeaders?: string | readonly string[] | undefined;
        readonly corsExposeHeaders?: string | readonly string[] | undefined;
        readonly corsAllowCredentials?: boolean | undefined;
        readonly corsMaxAge?: number | undefined;
      }
    | undefined;
  readonly connectorsmqtt?:
    | {
        readonly enable?: boolean | undefined;
        readonly port?: number | undefined;
        readonly tlsPort?: number | undefined;
        readonly wsEnable?: boolean | undefined;
        readonly wsPort?: number | undefined;
        readonly users?:
          | readonly {
              readonly name?: string | undefined;
              readonly password?: string | undefined;
            }[]
          | undefined;
        readonly maxConnections?: number | undefined;
        readonly maxSessions?: number | undefined;
        readonly maxSubscriptions?: number | undefined;
        readonly maxQueuedMessages?: number | undefined;
        readonly maxQueuedBytes?: number | undefined;
        readonly maxBufferedBytes?: number | undefined;
        readonly maxRetainedMessages?: number | undefined;
        readonly maxRetainedBytes?: number | undefined;
        readonly capabilities?:
          | {
              readonly maxPacketSizeBytes?: number | undefined;
              readonly receiveMaximum?: number | undefined;
              readonly maxInflight?: number | undefined;
              readonly topicAliasMaximum?: number | undefined;
              readonly maxKeepAliveSeconds?: number | undefined;
              readonly maxSessionExpirySeconds?: number | undefined;
              readonly maxMessageExpirySeconds?: number | undefined;
            }
          | undefined;
        readonly exchange?: string | undefined;
        readonly vhost?: string | undefined;
        readonly mapping?: 'standard' | 'kubemq' | undefined;
        readonly defaultPattern?: 'events' | 'store' | 'none' | 'mqtt' | undefined;
        readonly subBuffSize?: number | undefined;
        readonly queueAckTimeoutSeconds?: number | undefined;
        readonly rpcTimeoutSeconds?: number | undefined;
        readonly rpcMaxPending?: number | undefined;
        readonly sessions?:
          | readonly (
              | string
              | {
                  readonly name?: string | undefined;
                  readonly subscriptions?:
                    | readonly {
                        readonly filter?: string | undefined;
                        readonly qos?: number | undefined;
                      }[]
                    | undefined;
                  readonly expirySeconds?: number | undefined;
                  readonly user?: string | undefined;
                }
            )[]
          | undefined;
        readonly sharedSubscriptions?:
          | readonly {
              readonly name?: string | undefined;
              readonly filter?: string | undefined;
            }[]
          | undefined;
        readonly retained?:
          | readonly (
              | string
              | {
                  readonly name?: string | undefined;
                  readonly payload?: string | undefined;
                  readonly payloadBase64?: string | undefined;
                  readonly qos?: number | undefined;
                  readonly contentType?: string | undefined;
                  readonly userProperties?: Readonly<Record<string, string | number | boolean>> | undefined;
                }
            )[]
          | undefined;
      }
    | undefined;
  readonly namespaces?:
    | {
        readonly enable?: boolean | undefined;
      }
    | undefined;
  readonly functions?:
    | readonly (
        | string
        | {
            readonly name?: string | undefined;
            readonly endpoint?: string | undefined;
            readonly url?: string | undefined;
            readonly timeout?: number | undefined;
            readonly reservedConcurrentExecutions?: number | undefined;
          }
      )[]
    | undefined;
  readonly triggers?:
    | readonly {
        readonly queue?: string | undefined;
        readonly function?: string | undefined;
        readonly url?: string | undefined;
        readonly batchSize?: number | undefined;
        readonly maximumBatchingWindowInSeconds?: number | undefined;
        readonly maximumConcurrency?: number | undefined;
        readonly functionResponseTypes?: readonly 'ReportBatchItemFailures'[] | undefined;
        readonly filterCriteria?:
          | {
              readonly filters?:
                | readonly {
                    readonly pattern?: unknown;
                  }[]
                | undefined;
            }
          | undefined;
        readonly timeout?: number | undefined;
        readonly enabled?: boolean | undefined;
      }[]
    | undefined;
}
