import { strictPoints } from '../../../../core/strict/points.ts';

export const S3_POINTS = strictPoints('S3 notifications', {
  's3-destination-missing': {
    rule: "The destination of a bucket's notification must exist.",
    otherwise: 'With `CONNECTORS_AWS_LENIENT`, as in `dev`, it may be created later.',
    source: "AWS's error `Unable to validate the following destination configurations`",
  },
  's3-filter-overlap': {
    rule: 'Two notification configurations of a bucket must not match the same event of the same key.',
    otherwise: 'Both get the event.',
    source:
      '[Filtering](https://docs.aws.amazon.com/AmazonS3/latest/userguide/notification-how-to-filtering.html)',
  },
  's3-filter-encoding': {
    rule: 'A filter matches the URL-encoded key, so it needs `+` for a space and `%3D` for `=`.',
    otherwise: 'It also matches the plain key.',
    source:
      '[Filtering](https://docs.aws.amazon.com/AmazonS3/latest/userguide/notification-how-to-filtering.html)',
  },
});
