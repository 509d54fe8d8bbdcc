/** Shows the parts of a text that are in backticks as code. */
export function CodeSpans({ text }: { readonly text: string }) {
  return <>{text.split('`').map((part, i) => (i % 2 === 0 ? part : <code key={i}>{part}</code>))}</>;
}
