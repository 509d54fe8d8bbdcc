import { strictPoints } from '../../core/strict/points.js';

export const MQTT_POINTS = strictPoints('MQTT', {
  'mqtt-system-topic': {
    rule: "A client cannot publish under `$SYS`, except for a bridge's state in `$SYS/broker/connection/+/state`.",
    otherwise: 'It is an ordinary topic.',
    source: "[Mosquitto's `security.c`](https://github.com/eclipse/mosquitto/blob/master/src/security.c)",
  },
});
