// Pictures of 16 by 16, drawn in the colour of the text beside them.
const drawn = {
  'angle-down': 'm3 5.5 5 5 5-5',
  'angle-right': 'm6 3 5 5-5 5',
  check: 'm2 8.5 4 4 8-9',
  close: 'm2.5 2.5 11 11M13.5 2.5l-11 11',
  copy: 'M5.5 5.5h9v9h-9zM3 10.5H1.5v-9h9V3',
  display: 'M1 5h6M12 5h3M1 11h2M8 11h7M12 5a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0ZM8 11a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0Z',
  ellipsis: 'M8 2v2M8 7v2M8 12v2',
  error: 'M15 8A7 7 0 1 1 1 8a7 7 0 0 1 14 0ZM5.5 5.5l5 5M10.5 5.5l-5 5',
  external: 'M9 2h5v5M14 2 7.5 8.5M12 9.5V14H2V4h4.5',
  info: 'M15 8A7 7 0 1 1 1 8a7 7 0 0 1 14 0ZM8 7v4.5M8 4v1.5',
  menu: 'M1 3h14M1 8h14M1 13h14',
  notification: 'M8 1.5A4.5 4.5 0 0 0 3.5 6c0 4-2 5.5-2 5.5h13s-2-1.5-2-5.5A4.5 4.5 0 0 0 8 1.5ZM6.5 14.5h3',
  script: 'M5 4 1.5 8 5 12M11 4l3.5 4L11 12M9 3 7 13',
  search: 'M11.5 7a4.75 4.75 0 1 1-9.5 0 4.75 4.75 0 0 1 9.5 0ZM10.5 10.5l4 4',
  success: 'M15 8A7 7 0 1 1 1 8a7 7 0 0 1 14 0ZM5 8l2.2 2.2L11 6',
  unknown: 'M15 8A7 7 0 1 1 1 8a7 7 0 0 1 14 0ZM5 8h6',
  user: 'M11 4.5a3 3 0 1 1-6 0 3 3 0 0 1 6 0ZM2 15c0-3.5 2.5-5 6-5s6 1.5 6 5',
  warning: 'M8 2 1.5 14h13zM8 6v3.5M8 11v1.2',
} as const;

export type IconName = keyof typeof drawn;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg className="icon" viewBox="0 0 16 16" width="16" height="16" focusable="false" aria-hidden="true">
      <path d={drawn[name]} />
    </svg>
  );
}

/** Logo is the picture of the product, the same as in icon.svg. */
export function Logo({ size }: { size: number }) {
  return (
    <svg viewBox="0 0 32 32" width={size} height={size} focusable="false" aria-hidden="true">
      <rect width="32" height="32" rx="8" fill="#c2410c" />
      <path d="M7 10h12M7 16h18M7 22h9" fill="none" stroke="#fff" strokeWidth="2.6" strokeLinecap="round" />
      <path d="m22 7 4 3-4 3zM19 19l4 3-4 3z" fill="#fff" />
    </svg>
  );
}
