import { linkTo } from '../lib/route.ts';

/** Links to the resource that has a channel name. */
export function ChannelLink({ channel }: { readonly channel: string }) {
  return <a href={linkTo('queues', channel)}>{channel}</a>;
}
