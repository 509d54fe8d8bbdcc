import { describe, expect, it } from 'vitest';
import { parseAllowList } from './allow-list.ts';

function allows(list: string, address: string): boolean {
  return parseAllowList(list)?.allowsAddress(address) ?? false;
}

describe('an allow-list', () => {
  it.each([
    ['public', '93.184.216.34', true],
    ['public', '10.0.0.1', false],
    ['public', '127.0.0.1', false],
    ['public', '2606:2800:220:1::1', true],
    ['public', 'fc00::1', false],
    ['public', '::1', false],
    ['private', '192.168.1.1', true],
    ['private', '93.184.216.34', false],
    ['loopback', '127.8.8.8', true],
    ['loopback', '::1', true],
    ['*', '10.0.0.1', true],
    // Clouds serve credentials at these addresses, so no keyword allows them.
    ['*', '169.254.169.254', false],
    ['*', 'fe80::1', false],
    ['*', '0.0.0.0', false],
    ['169.254.0.0/16', '169.254.169.254', true],
    ['10.1.0.0/16', '10.1.2.3', true],
    ['10.1.0.0/16', '10.2.0.0', false],
    ['10.1.2.3', '10.1.2.3', true],
    ['2001:db8::/32', '2001:db8::5', true],
    // The same addresses in their IPv6 forms.
    ['public', '::ffff:10.0.0.1', false],
    ['public', '::ffff:a00:1', false],
    ['loopback', '::ffff:127.0.0.1', true],
    ['public,loopback', '127.0.0.1', true],
    ['*', 'no address', false],
  ])('%s: %s', (list, address, expected) => {
    expect(allows(list, address)).toBe(expected);
  });

  const DEFAULT = 'public,private,loopback';

  it.each([
    ['169.254.169.254', 'a9fe:a9fe'],
    ['169.254.170.2', 'a9fe:aa02'],
    ['169.254.0.23', 'a9fe:17'],
    ['168.63.129.16', 'a83f:8110'],
    ['100.100.100.200', '6464:64c8'],
    ['100.96.0.96', '6460:60'],
    ['192.0.0.192', 'c000:c0'],
  ])('refuses the metadata address %s in every form, unless it is listed', (address, hex) => {
    const forms = [
      address,
      `::ffff:${address}`,
      `0:0:0:0:0:FFFF:${hex}`,
      `::${address}`,
      `::ffff:0:${hex}`,
      `64:ff9b::${address}`,
      `64:ff9b:1::${hex}`,
      `2002:${hex}::`,
      `2002:${hex}:7::1`,
    ];
    for (const list of [DEFAULT, '*']) expect(forms.filter((form) => allows(list, form))).toEqual([]);
    expect(forms.filter((form) => !allows(`public,${form}`, form))).toEqual([]);
  });

  it.each([
    'fd00:ec2::254',
    'FD00:0EC2:0:0:0:0:0:0254',
    'fd00:ec2::254%eth0',
    'fd00:ec2::23',
    'fd20:ce::254',
    'fd00:100::100:200',
    'fd00:c1::a9fe:a9fe',
    'fd00:42::42',
    'fd00:a9fe:a9fe::1',
    'fe80::a9fe:a9fe',
    // 169.254.169.254 behind local NAT64 prefixes of 48, 56 and 64 bits.
    '64:ff9b:1:a9fe:a9:fe00::',
    '64:ff9b:1:a9:fe:a9fe::',
    '64:ff9b:1:0:a9:fea9:fe00:0',
  ])('refuses the metadata address %s, unless it is listed', (address) => {
    expect(allows(DEFAULT, address)).toBe(false);
    expect(allows(`${DEFAULT},${address.replace('%eth0', '')}`, address)).toBe(true);
  });

  it.each([
    '100.100.100.201',
    '168.63.129.17',
    'fd00:1::254',
    '64:ff9b::5db8:d822',
    '64:ff9b:1::5db8:d822',
    '2002:5db8:d822::1',
  ])('allows %s by default', (address) => {
    expect(allows(DEFAULT, address)).toBe(true);
  });

  it.each(['64:ff9b::10.0.0.1', '2002:a00:1::1', '64:ff9b::127.0.0.1'])(
    'does not count %s as public',
    (address) => {
      expect(allows('public', address)).toBe(false);
    },
  );

  it('allows a listed host name, whatever it resolves to', () => {
    const list = parseAllowList('hooks.example.com, *.Corp.example');
    expect(list?.allowsName('hooks.example.com.')).toBe(true);
    expect(list?.allowsName('HOOKS.example.com')).toBe(true);
    expect(list?.allowsName('a.corp.example')).toBe(true);
    expect(list?.allowsName('corp.example')).toBe(false);
    expect(list?.allowsName('evilcorp.example')).toBe(false);
    expect(list?.allowsAddress('93.184.216.34')).toBe(false);
  });

  it.each(['10.0.0.0/33', 'a b', 'http://host', '10.0.0.0/8/8', '*.'])('rejects %j', (text) => {
    expect(parseAllowList(text)).toBeUndefined();
  });
});
