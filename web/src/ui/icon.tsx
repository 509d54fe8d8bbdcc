const PATHS = {
  overview: 'M4 4h7v9H4zM15 4h5v5h-5zM15 13h5v7h-5zM4 17h7v3H4z',
  topology: 'M3 9.5h5v5H3zM16 3.5h5v5h-5zM16 15.5h5v5h-5zM8 12h4M16 6h-4v12h4',
  queue: 'M4 6h16M4 12h16M4 18h10',
  topic: 'M3 12h7l5-6h5M10 12l5 6h5M10 12h10',
  group:
    'M9 5a3 3 0 1 0 0 6 3 3 0 0 0 0-6zM3 19a6 5 0 0 1 12 0M16 5.2a3 3 0 0 1 0 5.6M18 14.7c1.8 0.8 3 2.4 3 4.3',
  link: 'M9 15l6-6M11 6.5l1.5-1.5a4.5 4.5 0 0 1 6.5 6.5l-1.5 1.5M13 17.5l-1.5 1.5a4.5 4.5 0 0 1-6.5-6.5l1.5-1.5',
  schema:
    'M9 4H8a2 2 0 0 0-2 2v4l-2 2 2 2v4a2 2 0 0 0 2 2h1M15 4h1a2 2 0 0 1 2 2v4l2 2-2 2v4a2 2 0 0 1-2 2h-1',
  deadLetter: 'M4 13l2.5-8h11l2.5 8v6H4zM4 13h5l1 2.5h4l1-2.5h5',
  trace: 'M4 6h8M8 12h9M13 18h7',
  mail: 'M3 6h18v13H3zM3 7l9 7 9-7',
  live: 'M3 12h4l3-7 4 14 3-7h4',
  key: 'M11 13a4.2 4.2 0 1 0-6 6 4.2 4.2 0 0 0 6-6l9-9M17 7l3 3',
  shield: 'M12 3l8 3v6c0 4-3 7.5-8 9-5-1.5-8-5-8-9V6zM9 12l2 2 4-4',
  plug: 'M9 3v5M15 3v5M6 8h12v3a6 6 0 0 1-12 0zM12 17v4',
  memory: 'M3 7h18v9H3zM8 10v3M12 10v3M16 10v3M6 16v3M10 16v3M14 16v3M18 16v3',
  cluster: 'M4 4h16v6H4zM4 14h16v6H4zM8 7h.1M8 17h.1',
  theme: 'M20 14.5A8.5 8.5 0 1 1 9.5 4a7 7 0 0 0 10.5 10.5z',
  search: 'M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14zM16 16l4.5 4.5',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  check: 'M5 12.5l4.5 4.5L19 7',
  close: 'M6 6l12 12M18 6L6 18',
  plus: 'M12 5v14M5 12h14',
  minus: 'M5 12h14',
  fit: 'M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5',
  warning: 'M12 4l9.5 16h-19zM12 10v4.5M12 17.2v.1',
  send: 'M21 3L3 10.5l7.5 3 3 7.5zM21 3L10.5 13.5',
  refresh: 'M20 12a8 8 0 1 1-2.5-5.8L20 8.5M20 3.5v5h-5',
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
