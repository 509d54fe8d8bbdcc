// What a file can declare of MQTT.
import { declarationsIn, listsAt, type DeclaredResources } from '../../kit/declared/declared-kinds.ts';
import type { ConnectorResources } from '../../kit/resources/resources.ts';
import type { MqttConfig } from '../config.ts';
import { RETAINED, SESSION, SHARE } from '../resources/kinds.ts';
import type { Services } from '../services.ts';
import { retainedKind, wantedRetained } from './retained-kind.ts';
import { sessionKind, shareKind } from './subscriber-kinds.ts';

export function declaredResources(services: Services, resources: ConnectorResources): DeclaredResources {
  return {
    kinds: [
      shareKind(services, resources),
      sessionKind(services, resources),
      retainedKind(services, resources),
    ],
    wanted(lists) {
      const list = listsAt<MqttConfig>(lists, 'connectors.mqtt');
      return [
        ...declarationsIn('connectors.mqtt.sharedSubscriptions', SHARE, list('sharedSubscriptions')),
        ...declarationsIn('connectors.mqtt.sessions', SESSION, list('sessions')),
        ...wantedRetained(declarationsIn('connectors.mqtt.retained', RETAINED, list('retained'))),
      ];
    },
  };
}
