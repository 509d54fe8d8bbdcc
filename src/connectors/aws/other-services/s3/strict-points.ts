import { strictPoints } from '../../../../core/strict/points.js';

export const S3_POINTS = strictPoints('S3 notifications', {
  's3-destination-missing': {
    rule: "The destination of a bucket's notification must exist.",
    otherwise: 'With `CONNECTORS_AWS_LENIENT`, as in `dev`, it may be created later.',
    source: "AWS's error `Unable to validate the following destination configurations`",
  },
});
