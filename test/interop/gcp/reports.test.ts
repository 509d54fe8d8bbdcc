import { eachReportIsTested, type Report } from '../../support/harness/reports.js';

const wire = (file: string, title: string) => [`test/interop/gcp/${file}.test.ts`, title] as const;
const contract = (file: string, title: string) => [`test/contract/pubsub/${file}.test.ts`, title] as const;
const known = (title: string) => contract('known-problems', title);

const REPORTS: readonly Report[] = [
  [
    'keep-alives are answered, and keep a stream open',
    'google-cloud-go 14358, google-cloud-java 14348',
    wire('streaming-pull', 'answers keep-alives'),
    wire('streaming-pull', "sends the subscription's properties first, and with every response"),
  ],
  [
    'a keep-alive may not repeat the fields of the first request',
    'pekko-connectors 1624, 1625, 1620, 1458; google-cloud-rust 4154',
    known('refuse a keep-alive that repeats a field of the first request: %o'),
    wire('lifecycle', 'closes streams with a status that makes clients reconnect'),
  ],
  [
    'a hundred messages of a key come in order, exactly once',
    'java-pubsub 1889',
    known('holds for 100 messages of a key with exactly-once delivery'),
  ],
  [
    'a client hears at once that delivery is exactly once',
    'nodejs-pubsub 1646',
    known('report exactly-once delivery at once, and when it changes'),
  ],
  [
    'of several leases only those that are gone are refused',
    'nodejs-pubsub 1547',
    known('reports for each lease whether it was extended'),
  ],
  [
    'a lease is extended from now, under the same id',
    'google-cloud-go 8398, 5989',
    contract('delivery', 'extends a lease from now, under the same ack id'),
  ],
  [
    'over HTTP too, a client learns which ack ids were invalid',
    'fs2-pubsub 466, google-cloud-cpp 9619',
    wire('rest', 'reports late acknowledgements, as gRPC does'),
  ],
  [
    'a message belongs to whoever has its lease, and to nobody else',
    'java-pubsub 2555',
    known('refuses a late receipt, and leaves the message to its new holder'),
  ],
  [
    'retryable errors have the form that clients expect',
    'google-cloud-php, its retries of exactly-once delivery',
    contract('delivery', 'reports late acknowledgements in both error details'),
    contract('delivery', 'settles the valid ids of a mixed call, and accepts them again on a retry'),
  ],
  [
    'a seek to now ends what is there',
    'firebase-tools 5348',
    contract('seek', 'that is now discards all messages, including leased ones'),
  ],
  [
    'every method is served',
    'google-cloud-cpp 4792',
    wire('surface', 'has 38 methods, each of which is served over gRPC'),
    contract('resources', 'are created, read, listed, updated and deleted'),
    contract('resources', 'that are detached receive and deliver nothing, and can be detached again'),
  ],
  [
    'the name may stand in the path, the body, or both',
    'google-cloud-php 5533; gcloud (Dart) 65, 66',
    wire('rest', 'takes the name of an updated resource from the path, the body or both'),
    ['src/connectors/gcp/rest/request-reader.test.ts', "may repeat the path's name in the body"],
  ],
  [
    'every field that can change is known to a mask',
    'nodejs-pubsub 1029, google-cloud-go 5939',
    known('support the mask path %s (nodejs-pubsub#1029, google-cloud-go#5939)'),
  ],
  [
    'the whole language of filters is read',
    'google-cloud-go 9015, 14497',
    ['src/connectors/gcp/messages/filter.test.ts', 'combine the results of their parts'],
    ['src/connectors/gcp/messages/filter.test.ts', 'compile any text or refuse it with invalid-argument'],
  ],
  [
    'a filter never changes',
    'floci-gcp 110',
    known('never change the filter, with or without a mask (floci-gcp#110)'),
  ],
  [
    'what is published later comes to a stream that is open',
    'floci-gcp 83',
    wire('streaming-pull', 'delivers messages that are published later'),
  ],
  [
    'a key goes on when its messages became dead letters',
    'google-cloud-dotnet 11793',
    contract('delivery', 'unblock their ordering key'),
  ],
  [
    'a nack does not stall its key',
    'nodejs-pubsub 1708',
    known('goes on after a nack with exactly-once delivery'),
  ],
  [
    'nothing comes again while its lease is extended',
    'google-cloud-dotnet 4881; python-pubsub 30, google-cloud-python 10366',
    known('deliver each message once to a slow client that extends one lease at a time'),
  ],
  [
    'attempts are counted where there is a dead-letter policy, and nowhere else',
    'gcloud-pubsub-emulator 12; java-pubsub 67',
    contract('delivery', 'are forwarded after their last attempt, with attributes that name their source'),
    contract('emulator-problems', 'has no delivery attempt without a dead-letter policy'),
    wire('push', 'counts its attempts, and then forwards to the dead-letter topic'),
  ],
  [
    'what is pushed has both spellings, the time and the full name',
    'functions-framework-go 46, -python 23, -dotnet 234',
    wire('push', 'posts each message, wrapped'),
  ],
  [
    'a stream ends at once with its subscription, and a new one of the name is another',
    'nodejs-pubsub 2006',
    wire('streaming-pull', 'ends NOT_FOUND with its subscription'),
    contract(
      'emulator-problems',
      'for a deleted subscription are refused by its successor, even in the same millisecond',
    ),
  ],
  [
    'a stream that ended is opened again, and its leases are kept',
    'nodejs-pubsub 979, 1135',
    known('that end keep their leases, and another stream gets the remaining messages'),
  ],
  [
    'an expected end is known by its code and sentence',
    'vector 25151, google-cloud-go 9788',
    wire('lifecycle', 'closes streams that reach their maximum age'),
    wire('lifecycle', 'closes streams with a status that makes clients reconnect'),
  ],
  [
    'HTTP/1.1 is served on the port of gRPC',
    'vector 15171, cloud-sdk-docker 224',
    wire('rest', 'is served on the gRPC port, and answers the root path'),
    wire('rest', 'does what gRPC does, on the same resources'),
  ],
  [
    'an address that cannot be bound is named',
    'spring-cloud-gcp 411, nodejs-pubsub 339',
    ['test/process/lifecycle/addresses.test.ts', 'says which address it cannot bind to'],
  ],
  [
    'schemas are served on the same port',
    'python-pubsub 647',
    wire('schemas', 'are created, shown, listed and deleted'),
  ],
  [
    'idle streams cause no work',
    'firebase-tools 9744',
    contract('streams', 'cause no work, however many there are'),
  ],
  [
    'a filter does not disturb the order of a key',
    'google-cloud-rust (yoshidan) 300, feldera 2313',
    known('holds with a filter'),
  ],
  [
    'one batch of a key is out at a time, and errors are said in words',
    'cloudemu 1063',
    known('never has two batches of a key outstanding'),
    wire('rest', 'answers errors as Google does'),
  ],
  [
    'what is too large is refused',
    'google-cloud-dotnet 5673',
    wire('messages', 'of %s is refused as a whole'),
    wire('messages', 'of messages exactly at the limits is accepted'),
  ],
  [
    'topics and subscriptions can be there when the server is',
    'gcloud-aio 989, google-cloud-go 953',
    [
      'test/process/connectors/declared.test.ts',
      'exist when the broker is ready, survive a restart, and follow changes of the file',
    ],
  ],
];

eachReportIsTested(REPORTS);
