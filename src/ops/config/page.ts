import { textOfDefault, type Setting } from './setting.ts';

const HEAD = `# Settings reference

<!-- Written by \`npm run generate -- settings\` from the schema; do not edit. -->

Each entry gives a setting's environment variable and its key in the configuration file. Its flag is the variable in lower case with hyphens, so \`API_PORT\` is \`--api-port\`, unless the entry names another.
[Configuration](configuration.md) explains precedence, the file format and how to declare queues and topics.

- A setting without a default is empty, and a switch without one is off.
- Port 0 lets the operating system choose a free port. The \`ready\` log line shows which.
- Byte counts accept a unit, in powers of 1024: \`64KiB\`, \`2M\`, \`1GB\`.
- A connector is off unless it is enabled. \`polymq serve --all\` enables all that are not explicitly disabled.
- "With logins" gives the default of a broker that has [users, a token key or an identity provider](logins.md), where it differs.
- "In \`dev\`" gives the default of the [dev profile](dev.md) where it differs.
- "In strict mode" gives the default in [strict mode](strict-mode.md), with the points that cause it. It wins over that of the profile.
`;

/** No bounds, those of any count, or those of any port. */
function hasObviousBounds({ bounds, key }: Setting): boolean {
  return ['', '≥ 0', '≥ 1'].includes(bounds) || (bounds === '0–65535' && /port$/i.test(key));
}

function hasObviousFlag({ environment, flag }: Setting): boolean {
  return flag === `--${environment.toLowerCase().replaceAll('_', '-')}`;
}

/** The reference page of all settings, as Markdown. */
export function configurationPage(settings: readonly Setting[]): string {
  const groups = new Map<string, Setting[]>();
  for (const setting of settings) {
    const name = setting.path.slice(0, -1).join('.');
    groups.getOrInsert(name, []).push(setting);
  }
  const sections = [...groups].map(
    ([name, members]) => `## ${name === '' ? 'General' : `\`${name}\``}\n\n${members.map(entry).join('\n')}`,
  );
  return `${HEAD}\n${sections.join('\n\n')}\n`;
}

function entry(setting: Setting): string {
  const shown = (text: string): string => (text === '' ? 'empty' : `\`${text}\``);
  const { loginDefault, loopbackDefault, devDefault, strictDefault, strictPoints, devVariable } = setting;
  const usual = textOfDefault(setting);
  const facts = [
    ...(usual === '' || usual === 'false' ? [] : [`Default: \`${usual}\`.`]),
    ...(loginDefault === undefined ? [] : [`With logins: ${shown(textOfDefault(setting, loginDefault))}.`]),
    ...(loopbackDefault === undefined
      ? []
      : [`If \`POLYMQ_HOST\` is loopback: ${shown(textOfDefault(setting, loopbackDefault))}.`]),
    ...(devDefault === undefined ? [] : [`In \`dev\`: ${shown(textOfDefault(setting, devDefault))}.`]),
    ...(strictDefault === undefined
      ? []
      : [
          `In strict mode: ${shown(textOfDefault(setting, strictDefault))} (${strictPoints.map(shown).join(', ')}).`,
        ]),
    ...(devVariable === undefined
      ? []
      : [`\`dev\` also reads \`${devVariable.name}${devVariable.isNumbered === true ? '1`, `2`, …' : '`.'}`]),
    ...(hasObviousBounds(setting) ? [] : [`Allowed: ${setting.bounds.replaceAll(' | ', ', ')}.`]),
  ];
  const others = setting.otherEnvironments.map((name) => ` (also \`${name}\`)`).join('');
  const flag = hasObviousFlag(setting) ? '' : ` · \`${setting.flag}\``;
  const names = `**\`${setting.environment}\`**${others}${flag} · \`${setting.key}\``;
  return `- ${names}\\\n  ${[setting.description, ...facts].join(' ')}`;
}
